<script lang="ts">
  import Users from '@lucide/svelte/icons/users'
  import type { QuotaUse } from '../../../contract/cluster/queues.ts'
  import type { Team } from '../../../contract/cluster/users.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import { roles as roleWords, words } from '../../messages/words.ts'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import { canManageTeam } from './users.ts'
  import TeamDialog from './TeamDialog.svelte'
  import TeamGpus from './TeamGpus.svelte'
  import DeleteAccountDialog from './DeleteAccountDialog.svelte'

  const { api, login } = getConsole()
  // A team's admin may just have been appointed.
  void login.readMe()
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
  const columns: Column<Row>[] = [
    { key: 'name', title: words.team, text: (team) => team.name, by: (team) => team.name },
    { key: 'members', title: t.members, cell: members, grow: true },
    { key: 'gpus', title: t.gpus, cell: gpus },
    { key: 'about', title: t.description, text: ({ description }) => description, wideOnly: true },
  ]
</script>

{#snippet members({ members: all }: Team)}
  {all.map(({ user, role }) => (role === 'member' ? user : `${user} (${roleWords[role]})`)).join(', ') ||
    t.noMembers}
{/snippet}
{#snippet gpus({ quota }: Row)}<TeamGpus {quota} />{/snippet}
{#snippet deleteDialog(row: Team, close: () => void)}
  <DeleteAccountDialog kind="team" name={row.name} {close} />
{/snippet}

<List
  label={t.teams}
  {reading}
  {columns}
  key={(team) => team.name}
  hint={t.teamsHint}
  empty={t.noTeams}
  icon={Users}
  follows="team"
  create={login.isAdmin ? t.newTeam : undefined}
  editable={(team) => canManageTeam(login.me, team)}
  deletion={{ dialog: deleteDialog, allowed: () => login.isAdmin }}
>
  {#snippet form(close, edited)}
    {const team = $derived(reading.value?.find(({ name }) => name === edited?.name))}
    <TeamDialog {team} changed={() => void reading.refresh()} {close} />
  {/snippet}
</List>
