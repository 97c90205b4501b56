<script lang="ts">
  import { onDestroy } from 'svelte'
  import { problemText } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/computes.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import Dialog from '../../ui/Dialog.svelte'

  const { compute, close }: { compute: string; close: () => void } = $props()
  const { api } = getConsole()
  const tones = { ok: 'good', warning: 'warn', failed: 'bad' } as const
  const closed = new AbortController()
  onDestroy(() => closed.abort())
  let step = $state('')

  async function check() {
    const request = { params: { compute }, signal: closed.signal }
    for (;;) {
      const reply = await api.call('computes.check', request)
      if (reply.findings) return reply.findings
      step = reply.step
    }
  }
  const result = check()
</script>

<Dialog open title={t.checkOne(compute)} {close}>
  <div role="status">
    {#await result}<p>{t.checking}<br />{step}</p>
    {:then findings}
      {#each findings as { name, status, detail }, at (at)}
        <p><Badge tone={tones[status]}>{t[status]}</Badge> <strong>{name}</strong><br />{detail}</p>
      {/each}
    {:catch error}<p>{problemText(error)}</p>{/await}
  </div>
  {#snippet actions()}<Button onclick={close}>{words.close}</Button>{/snippet}
</Dialog>

<style>
  div {
    display: grid;
    gap: 0.75rem;
    overflow-wrap: anywhere;
  }
</style>
