<script lang="ts">
  import { untrack } from 'svelte'
  import { type Team, TeamInput } from '../../../contract/cluster/users.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import { words } from '../../messages/words.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import Members from './Members.svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import { checkFields } from '../../ui/check-fields.ts'

  interface Props {
    /** The team to edit, or undefined to create one. */
    team: Team | undefined
    changed: () => void
    close: () => void
  }
  const { team, changed, close }: Props = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => team)
  let name = $state(before?.name ?? '')
  let description = $state(before?.description ?? '')
  let gid = $state(String(before?.gid ?? ''))
  let added = $state('')

  async function save(): Promise<string | undefined> {
    const body = { description, ...(Number(gid) !== (before?.gid ?? 0) && { gid: Number(gid) }) }
    checkFields(TeamInput, body)
    const user = added.trim()
    if (user && !team?.members.some((one) => one.user === user))
      await api.call('teams.set_member', { params: { team: name, user }, body: { role: 'member' } })
    await api.call('teams.put', { params: { team: name }, body, headers: before ? {} : createOnly })
    notices.good(t.saved(name))
    return undefined
  }
</script>

<FormDialog
  title={before ? t.teamNamed(before.name) : t.newTeam}
  {close}
  {save}
  leave={before && words.close}
  lacking={!name}
>
  {#if !before}
    <TextField label={words.name} at="/path/team" bind:value={name} />
  {/if}
  <TextField label={t.description} at="/description" optional bind:value={description} />
  <TextField label={t.teamGid} at="/gid" optional hint={t.teamGidHint} bind:value={gid} />
  {#if team}<Members {team} {changed} bind:added />{/if}
</FormDialog>
