<script lang="ts">
  import { untrack } from 'svelte'
  import type { Team, User } from '../../../contract/cluster/users.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import { words } from '../../messages/words.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import Members from './Members.svelte'
  import { isAdmin } from './users.ts'

  interface Props {
    /** undefined: a new one. */
    team: Team | undefined
    me: User | undefined
    changed: () => void
    close: () => void
  }
  const { team, me, changed, close }: Props = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => team)
  let name = $state(before?.name ?? '')
  let description = $state(before?.description ?? '')

  async function save(): Promise<string | undefined> {
    await api.call('teams.put', { params: { team: name }, body: { description } })
    notices.good(t.saved(name))
    return undefined
  }
  async function remove() {
    const gone = () => api.call('teams.delete', { params: { team: name } })
    if (await notices.outcome(gone, t.teamDeleted(name), t.teamNotChanged(name))) close()
  }
</script>

<FormDialog
  title={before ? t.teamNamed(before.name) : t.newTeam}
  {close}
  {save}
  verb={before ? words.save : t.create}
  leave={before && words.close}
  lacking={!name}
>
  {#if !before}
    <Field label={words.name} at="/path/team">
      {#snippet children(control)}<input {...control} bind:value={name} autocapitalize="none" />{/snippet}
    </Field>
  {/if}
  <Field label={t.description} at="/description" optional>
    {#snippet children(control)}<input {...control} bind:value={description} />{/snippet}
  </Field>
  {#if team}<Members {team} {changed} />{/if}
  {#snippet more()}
    {#if before && isAdmin(me)}
      <ConfirmButton
        verb={words.delete}
        title={t.deleteTeam(before.name)}
        effect={t.deleteTeamEffect}
        act={remove}
      />
    {/if}
  {/snippet}
</FormDialog>
