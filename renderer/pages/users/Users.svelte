<script lang="ts">
  import UsersIcon from '@lucide/svelte/icons/users'
  import type { User } from '../../../contract/cluster/users.ts'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import { roles as roleWords, words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import { unknown } from '../../ui/format.ts'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import OneTimeDialog from './OneTimeDialog.svelte'
  import { accountState, isAdmin } from './users.ts'
  import UserActions from './UserActions.svelte'
  import UserDialog from './UserDialog.svelte'

  const { me }: { me: User | undefined } = $props()
  const { api } = getConsole()
  const reading = new Reading(
    async () => (await api.call('users.list', { query: { page_size: 1000 } })).items,
  )
  let editing = $state.raw<User | 'new'>()
  let once = $state.raw<{ name: string; password: string }>()
  onUrlAction({ new: () => (editing = 'new') })
  const columns = $derived<Column<User>[]>([
    { key: 'name', title: words.name, cell: name, by: (user) => user.name, grow: true },
    { key: 'role', title: t.role, cell: role, by: (user) => user.role },
    { key: 'teams', title: t.teams, cell: teams },
    { key: 'state', title: t.account, cell: account },
    ...(isAdmin(me)
      ? [
          { key: 'seen', title: t.lastLogin, cell: seen, wideOnly: true },
          { key: 'do', title: words.edit, cell: change, quiet: true, end: true },
        ]
      : []),
  ])

  function closed() {
    editing = undefined
    void reading.refresh()
  }
</script>

{#snippet name(user: User)}
  {user.name}{#if user.display_name}<small>{user.display_name}</small>{/if}
{/snippet}
{#snippet role(user: User)}{roleWords[user.role]}{/snippet}
{#snippet teams({ teams: all = [] }: User)}
  {all.map((one) => (one.role === 'admin' ? `${one.team} (admin)` : one.team)).join(', ') || unknown}
{/snippet}
{#snippet account(user: User)}
  {@const { text, tone } = accountState(user)}
  <Badge {tone}>{text}</Badge>
{/snippet}
{#snippet seen({ last_login: at }: User)}{#if at}<Time {at} />{:else}{t.never}{/if}{/snippet}
{#snippet change(user: User)}
  <UserActions
    {user}
    edit={() => (editing = user)}
    made={(password) => (once = { name: user.name, password })}
    changed={() => void reading.refresh()}
  />
{/snippet}

{#snippet add()}<Button onclick={() => (editing = 'new')}>{t.newUser}</Button>{/snippet}
<List
  label={t.users}
  {reading}
  what={t.loadingUsers}
  {columns}
  key={(user) => user.name}
  hint={t.usersHint}
  empty={t.users}
  icon={UsersIcon}
  add={isAdmin(me) ? add : undefined}
  follows="user"
/>
{#if editing}
  <UserDialog
    user={editing === 'new' ? undefined : editing}
    made={(person, password) => (once = { name: person, password })}
    close={closed}
  />
{/if}
{#if once}
  <OneTimeDialog
    title={t.passwordOf(once.name)}
    secret={once.password}
    what={t.password}
    note={t.oneTimeNote}
    close={() => (once = undefined)}
  />
{/if}
