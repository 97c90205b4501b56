<script lang="ts">
  import type { LocalState } from '../../../main/bridge/contract.ts'
  import { askDesktop } from '../../api/desktop.ts'
  import { sleep } from '../../api/retry.ts'
  import { t } from '../../messages/connect.ts'
  import Button from '../../ui/Button.svelte'
  import ConnectOption from './ConnectOption.svelte'

  let now = $state.raw<LocalState>()
  let stopping = $state(false)
  const isOn = $derived(now?.state === 'starting' || now?.state === 'running')

  /** Polls while the local cluster starts, and opens the console once it is running. */
  async function follow(first: Promise<LocalState>) {
    now = await first
    while (now.state === 'starting') {
      await sleep(300)
      now = await askDesktop('local.state', {})
    }
    if (now.state === 'running') location.replace('/')
  }

  async function stop() {
    stopping = true
    now = await askDesktop('local.stop', {})
    stopping = false
  }

  void askDesktop('local.state', {}).then((found) => {
    // The cluster that the user chose to open may have finished starting before this page loaded.
    const isOpening = new URLSearchParams(location.search).has('open')
    if (found.state === 'starting' || isOpening) return follow(Promise.resolve(found))
    now = found
  })
</script>

{#if now?.state === 'impossible'}
  <ConnectOption title={t.here} why={t.notHere}>
    <Button href="/create">{t.createButton}</Button>
  </ConnectOption>
{:else if now}
  <ConnectOption title={t.here} why={t.hereWhy}>
    {#if stopping}<p role="status">{t.stopping}</p>
    {:else if now.state === 'starting'}<p role="status">{t.starting}</p>
    {:else if now.state === 'running'}<p role="status">{t.running}</p>
    {:else if now.state === 'failed'}<p role="alert">{now.step}</p>{/if}
    {#if isOn}<Button busy={stopping} onclick={() => void stop()}>{t.stop}</Button>
    {:else}<Button onclick={() => void follow(askDesktop('local.start', {}))}>{t.start}</Button>{/if}
  </ConnectOption>
{/if}

<style>
  [role='alert'] {
    color: var(--bad);
    overflow-wrap: anywhere;
  }
</style>
