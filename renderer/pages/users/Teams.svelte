<script lang="ts">
  import Users from '@lucide/svelte/icons/users'
  import type { QuotaUse } from '../../../contract/cluster/queues.ts'
  import type { Team, User } from '../../../contract/cluster/users.ts'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import { roles as roleWords, words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import { isAdmin, canManageTeam } from './users.ts'
  import TeamDialog from './TeamDialog.svelte'
  import TeamGpus from './TeamGpus.svelte'

  const { me }: { me: User | undefined } = $props()
  const { api, login } = getConsole()
  type Row = Team & { readonly quota: QuotaUse | undefined }
  const reading = new Reading(async (): Promise<Row[]> => {
    const query = { page_size: 1000 }
    const [teams, quotas] = await Promise.all([
      api.call('teams.list', { query }),
      login.may('quotas.list') ? api.call('quotas.list', { query }) : undefined,
    ])
    return teams.items.map((team) => ({
      ...team,
      quota: quotas?.items.find(({ subject }) => subject === `team:${team.name}`),
    }))
  })
  /** By name: what it shows follows what was changed. */
  let editing = $state<string>()
  onUrlAction({ new: () => (editing = '') })
  const shown = $derived(reading.value?.find(({ name }) => name === editing))
  const columns: Column<Row>[] = [
    { key: 'name', title: words.team, cell: name, by: (team) => team.name },
    { key: 'members', title: t.members, cell: members, grow: true },
    { key: 'gpus', title: t.gpus, cell: gpus },
    { key: 'about', title: t.description, cell: about, wideOnly: true },
    { key: 'do', title: words.edit, cell: change, quiet: true, end: true },
  ]

  function closed() {
    editing = undefined
    void reading.refresh()
  }
</script>

{#snippet name(team: Team)}{team.name}{/snippet}
{#snippet members({ members: all }: Team)}
  {all.map(({ user, role }) => (role === 'member' ? user : `${user} (${roleWords[role]})`)).join(', ') ||
    t.noMembers}
{/snippet}
{#snippet gpus({ quota }: Row)}<TeamGpus {quota} />{/snippet}
{#snippet about({ description }: Team)}{description}{/snippet}
{#snippet change(team: Team)}
  {#if canManageTeam(me, team)}
    <Button small label={`${t.edit} ${team.name}`} onclick={() => (editing = team.name)}>{t.edit}</Button>
  {/if}
{/snippet}

{#snippet add()}<Button onclick={() => (editing = '')}>{t.newTeam}</Button>{/snippet}
<List
  label={t.teams}
  {reading}
  what={t.loadingTeams}
  {columns}
  key={(team) => team.name}
  hint={t.teamsHint}
  empty={t.noTeams}
  command={isAdmin(me) ? 'submarine team set vision' : undefined}
  icon={Users}
  add={isAdmin(me) ? add : undefined}
  follows="team"
/>
{#if editing !== undefined && (editing === '' || shown)}
  <TeamDialog team={shown} {me} changed={() => void reading.refresh()} close={closed} />
{/if}
