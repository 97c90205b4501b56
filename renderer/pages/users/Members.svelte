<script lang="ts">
  import { allItems } from '../../../contract/api/all-pages.ts'
  import type { Team } from '../../../contract/cluster/users.ts'
  import { type TeamRole, teamRoles } from '../../../contract/api/permission.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import { roles as roleWords, words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import TextField from '../../ui/TextField.svelte'

  /** `added` is the name that is typed, but not yet added. */
  let { team, changed, added = $bindable() }: { team: Team; changed: () => void; added: string } = $props()
  const { api, notices } = getConsole()
  const users = new Reading(() => allItems((query) => api.call('users.list', { query })))
  void users.refresh()
  const suggestions = $derived(
    (users.value ?? [])
      .map(({ name }) => name)
      .filter((name) => !team.members.some(({ user }) => user === name)),
  )

  /** Enter adds the member instead of submitting the enclosing form. */
  function enter(event: KeyboardEvent) {
    if (event.key !== 'Enter') return
    event.preventDefault()
    if (added.trim()) void set(added.trim(), 'member')
  }

  async function set(user: string, role: TeamRole | null) {
    const params = { team: team.name, user }
    try {
      if (role === null) await api.call('teams.remove_member', { params })
      else await api.call('teams.set_member', { params, body: { role } })
      if (user === added.trim()) added = ''
    } catch (error) {
      notices.bad(t.notChanged(user), error)
    }
    changed()
  }
</script>

<ul>
  {#each team.members as { user, role } (user)}
    <li>
      <span>{user}</span>
      <select
        aria-label={t.roleOf(user)}
        value={role}
        onchange={(event) => void set(user, event.currentTarget.value as TeamRole)}
      >
        {#each teamRoles as one (one)}<option value={one}>{roleWords[one]}</option>{/each}
      </select>
      <Button small label={t.removeMemberNamed(user)} onclick={() => void set(user, null)}>
        {t.removeMember}
      </Button>
    </li>
  {/each}
</ul>
<div class="add">
  <TextField label={t.addMember} hint={t.addHint} {suggestions} onkeydown={enter} bind:value={added} />
  <Button disabled={!added} onclick={() => void set(added.trim(), 'member')}>{words.add}</Button>
</div>

<style>
  ul {
    display: grid;
    gap: 0.375rem;
  }
  li {
    display: grid;
    grid-template-columns: 1fr 7rem auto;
    align-items: center;
    gap: 0.5rem;
    color: var(--text);
  }
  .add {
    display: grid;
    gap: 0.5rem;
    justify-items: start;
  }
</style>
