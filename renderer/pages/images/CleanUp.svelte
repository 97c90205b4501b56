<script lang="ts">
  import { onMount } from 'svelte'
  import type { CallOutput } from '../../../contract/api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/images.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import Confirm from '../../ui/Confirm.svelte'
  import Loading from '../../ui/Loading.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import TextField from '../../ui/TextField.svelte'
  import { cleanupLines, daysOf, secondsOf } from './images.ts'

  const { api, notices } = getConsole()
  const reading = new Reading(() => api.call('imagePolicy.get', {}))
  let engine = $state('')
  let kept = $state('')
  let busy = $state(false)
  /** The dry-run result that the confirmation dialog shows. */
  let found = $state.raw<CallOutput<'images.collect'>>()
  const [engineSeconds, keptSeconds] = $derived([secondsOf(engine), secondsOf(kept)])
  const say = (seconds: number | null | undefined) => (seconds === undefined ? t.expectedDays : undefined)
  const going = $derived(found ? cleanupLines(found) : [])

  async function read() {
    await reading.refresh()
    engine = daysOf(reading.value?.engine_unused_seconds ?? null)
    kept = daysOf(reading.value?.cluster_unused_seconds ?? null)
  }
  async function save() {
    if (engineSeconds === undefined || keptSeconds === undefined) return
    const body = { engine_unused_seconds: engineSeconds, cluster_unused_seconds: keptSeconds }
    busy = true
    await notices.outcome(() => api.call('imagePolicy.set', { body }), t.policySaved, t.policyNotSaved)
    busy = false
  }
  async function collect(dry: boolean) {
    try {
      const done = await api.call('images.collect', { query: dry ? { dry_run: '1' } : {} })
      if (dry) found = done
      else notices.good(t.removedCount(done.engines.length + done.cluster.length))
    } catch (error) {
      notices.bad(t.cleanupFailed, error)
    }
  }

  onMount(() => void read())
</script>

{#if reading.value}
  <Card title={t.retention}>
    <div class="fields">
      <TextField
        label={t.nodeRetention}
        hint={t.nodeRetentionHint}
        error={say(engineSeconds)}
        inputmode="decimal"
        bind:value={engine}
      />
      <TextField
        label={t.clusterRetention}
        hint={t.clusterRetentionHint}
        error={say(keptSeconds)}
        inputmode="decimal"
        bind:value={kept}
      />
      <div class="toolbar">
        <Button
          kind="primary"
          {busy}
          disabled={engineSeconds === undefined || keptSeconds === undefined}
          onclick={() => void save()}>{words.save}</Button
        >
        <Button onclick={() => void collect(true)}>{t.cleanUpNow}</Button>
      </div>
      <p>
        {t.protectedImages}
      </p>
    </div>
  </Card>
{:else}<Card><Loading problem={reading.problem} /></Card>{/if}

<Confirm
  open={found !== undefined}
  title={going.length ? t.removeCount(going.length) : t.nothingToRemove}
  verb={going.length ? words.remove : t.done}
  close={() => (found = undefined)}
  confirm={async () => {
    if (going.length) await collect(false)
  }}
>
  {#if going.length}<ul>
      {#each going as text, at (at)}<li>{text}</li>{/each}
    </ul>
  {:else}{t.nothingToRemoveHint}{/if}
</Confirm>

<style>
  .fields {
    display: grid;
    gap: 0.8rem;
    max-width: 30rem;
  }
  p {
    font-size: var(--size-s);
    color: var(--text-3);
  }
  ul {
    max-height: 40vh;
    overflow-y: auto;
  }
</style>
