<script lang="ts">
  import type { Out } from '../../../main/bridge/contract.ts'
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import { problemFrom } from '../../api/client.ts'
  import { askDesktop } from '../../api/desktop.ts'
  import { t } from '../../messages/connect.ts'
  import Button from '../../ui/Button.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import RichText from '../../ui/RichText.svelte'
  import TextField from '../../ui/TextField.svelte'

  let address = $state('')
  let busy = $state(false)
  let found = $state.raw<Out<'connections.inspect'>>()
  let isOther = $state(false)
  let problem = $state.raw<ProblemError>()
  const fingerprint = $derived(found?.fingerprint.toUpperCase().match(/../g)?.join(':'))

  async function attempt(work: () => Promise<void>) {
    busy = true
    problem = undefined
    await work().catch((error: unknown) => (problem = problemFrom(error)))
    busy = false
  }

  const inspect = (event: SubmitEvent) => {
    event.preventDefault()
    found = undefined
    isOther = false
    return attempt(async () => void (found = await askDesktop('connections.inspect', { address })))
  }

  const trust = ({ address, fingerprint, isPublic }: Out<'connections.inspect'>) =>
    attempt(async () => {
      await askDesktop('connections.add', { address, fingerprint, isPublic })
      location.replace('/')
    })
</script>

<form onsubmit={inspect}>
  <TextField label={t.address} bind:value={address} example="gpu-server-1" required autofocus />
  <div>
    <Button kind={found ? 'plain' : 'primary'} type="submit" busy={busy && !found}>{t.connectButton}</Button>
  </div>
</form>
{#if problem}<ProblemView {problem} />{/if}
{#if found}
  <div class="found" role="status">
    <p><RichText text={t.found} cluster={found.cluster} /></p>
    <p><RichText text={found.isPublic ? t.publicAddress : t.compare} /></p>
    <code id="fingerprint">{found.isPublic ? found.address : fingerprint}</code>
    {#if isOther}
      <p class="other" role="alert">{t.rejected}</p>
    {:else}
      <div class="toolbar">
        <Button kind="primary" {busy} onclick={() => found && void trust(found)}>{t.trust}</Button>
        {#if !found.isPublic}<Button onclick={() => (isOther = true)}>{t.reject}</Button>{/if}
      </div>
    {/if}
  </div>
{/if}

<style>
  form,
  .found {
    display: grid;
    gap: 0.75rem;
    width: 100%;
  }
  code {
    padding: 0.5rem 0.625rem;
    border-radius: var(--radius-s);
    background: var(--sunken);
    overflow-wrap: anywhere;
  }
  .other {
    color: var(--bad);
  }
</style>
