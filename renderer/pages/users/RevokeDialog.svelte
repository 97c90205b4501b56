<script lang="ts">
  import type { Token } from '../../../contract/cluster/users.ts'
  import { getConsole } from '../../app/context.ts'
  import { t, workKinds } from '../../messages/users.ts'
  import Confirm from '../../ui/Confirm.svelte'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import { tokenTitle } from './users.ts'

  /** Asks whether to revoke a token, and whether to stop the work that it started. */
  const { token, revoked, close }: { token: Token; revoked: () => Promise<void>; close: () => void } =
    $props()
  const { api, notices } = getConsole()
  const reading = new Reading(() => api.call('tokens.work', { params: { token: token.id } }))
  $effect(() => poll(reading, 3000))
  let stop = $state(false)

  async function revoke() {
    try {
      await api.call('tokens.delete', { params: { token: token.id }, query: { stop: stop ? '1' : '0' } })
    } catch (error) {
      notices.bad(t.notRevoked, error)
    }
    await revoked()
  }
</script>

<Confirm open title={t.revokeTitle(tokenTitle(token))} verb={t.revoke} confirm={revoke} {close}>
  <div class="stack">
    <p>{t.revokeEffect}</p>
    {#if reading.value?.items.length}
      <strong>{t.startedWork}</strong>
      <ul>
        {#each reading.value.items as { kind, id, name } (`${kind} ${id}`)}
          <li>{name || id} <small>{workKinds[kind]}</small></li>
        {/each}
      </ul>
      <label><input type="checkbox" bind:checked={stop} /> {t.stopWork}</label>
    {:else if !reading.value}
      {#if reading.problem}<ProblemView problem={reading.problem} />{:else}<Loading />{/if}
    {/if}
  </div>
</Confirm>

<style>
  ul {
    max-height: 14rem;
    margin: 0;
    overflow-y: auto;
  }
</style>
