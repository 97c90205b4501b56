<script lang="ts">
  import { untrack } from 'svelte'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/backup.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Card from '../../ui/Card.svelte'
  import Loading from '../../ui/Loading.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import { fingerprint } from '../login/fingerprint.ts'

  const { api, cluster, notices } = getConsole()
  const reading = new Reading(() => api.call('cluster.authority', {}))
  const newest = $derived(cluster.events.find(({ code }) => code.startsWith('cluster.ca_'))?.id)
  const former = $derived(reading.value?.former_sha256 ?? null)
  const waiting = $derived(reading.value?.waiting.join(', ') ?? '')

  $effect(() => {
    void newest
    untrack(() => void reading.refresh())
  })
  // Each node renews its certificate by itself, and no event tells of it.
  $effect(() => {
    if (former === null) return
    const timer = setInterval(() => void reading.refresh(), 2000)
    return () => clearInterval(timer)
  })

  async function act(
    route: 'cluster.rotate_ca' | 'cluster.finish_ca' | 'cluster.rotate_key',
    done: string,
    failed: string,
  ) {
    await notices.outcome(() => api.call(route, {}), done, failed)
    void reading.refresh()
  }
</script>

<Card title={t.ca}>
  <div class="stack">
    <p>{t.caHint}</p>
    {#if reading.value}
      <p>{t.fingerprint} <code>{fingerprint(reading.value.ca_sha256)}</code></p>
      {#if former !== null}
        <p>{t.previousCa} <code>{fingerprint(former)}</code></p>
        <p role="status">{t.previousCaTrusted(waiting)}</p>
      {/if}
      <div>
        {#if former === null}
          <ConfirmButton
            verb={t.rotate}
            title={t.rotateCaTitle}
            effect={t.rotateCaEffect}
            act={() => act('cluster.rotate_ca', t.caRotated, t.caNotRotated)}
          />
        {:else}
          <ConfirmButton
            verb={t.finish}
            title={t.finish}
            effect={t.finishEffect(waiting)}
            act={() => act('cluster.finish_ca', t.finished, t.notFinished)}
          />
        {/if}
      </div>
    {:else}<Loading problem={reading.problem} />{/if}
  </div>
</Card>
<Card title={t.key}>
  <div class="stack">
    <p>{t.keyHint}</p>
    <div>
      <ConfirmButton
        verb={t.rotate}
        title={t.rotateKeyTitle}
        effect={t.rotateKeyEffect}
        act={() => act('cluster.rotate_key', t.keyRotated, t.keyNotRotated)}
      />
    </div>
  </div>
</Card>

<style>
  code {
    overflow-wrap: anywhere;
  }
</style>
