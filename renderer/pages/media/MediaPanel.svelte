<script lang="ts">
  import type { MediaKey } from '../../../contract/tracking/media.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/media.ts'
  import { t as ui } from '../../messages/ui.ts'
  import Button from '../../ui/Button.svelte'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import type { Subject } from '../runs/subjects.ts'
  import EnlargedMedia from './EnlargedMedia.svelte'
  import { followMedia } from './follow-media.svelte.ts'
  import HeatMap from './HeatMap.svelte'
  import { extentOf, histogramsOf } from './heat-map.ts'
  import MediaEntryView from './MediaEntryView.svelte'
  import RunCaption from './RunCaption.svelte'
  import StepSlider from './StepSlider.svelte'

  /** Shows one key of several runs side by side. */
  interface Props extends Omit<MediaKey, 'runs'> {
    subjects: readonly Subject[]
    /** Whether to show the names of the runs. */
    named: boolean
    /** Undefined follows the newest step. */
    step: number | undefined
  }
  let { key, type, subjects, named, step = $bindable() }: Props = $props()
  const isHistogram = $derived(type === 'histogram')
  const isLarge = $derived(type === 'table' || type === 'html')
  /** Once a step has several files, each run gets a row. */
  let hasSeveral = $state(false)
  const batch = $derived(isLarge ? 2 : isHistogram || hasSeveral ? 3 : type === 'image' ? 10 : 6)
  let batches = $state(1)
  const shown = $derived(subjects.slice(0, batches * batch))
  const { reading, watch } = followMedia(
    getConsole().api,
    () => ({ runs: shown.flatMap(({ runId }) => runId ?? []), key, step, max_entries: isHistogram ? 50 : 1 }),
    () => (shown.every(({ finished_at }) => finished_at) ? 60_000 : isHistogram ? 10_000 : 4000),
  )
  const cells = $derived(
    shown.flatMap((subject) => {
      const found = reading.value?.find(({ run }) => run === subject.runId)
      return found ? { subject, ...found, entry: found.entries.at(-1) } : []
    }),
  )
  const steps = $derived([...new Set(cells.flatMap(({ steps }) => steps))].sort((a, b) => a - b))
  const extent = $derived(extentOf(cells.flatMap(({ entries }) => histogramsOf(entries))))
  $effect(() => {
    hasSeveral ||= cells.some(({ entry }) => entry && 'files' in entry.media && entry.media.files.length > 1)
  })
  let enlarged = $state<{ run: string; file: number }>()
</script>

{#snippet slider()}{#if !isHistogram}<StepSlider {key} {steps} bind:step />{/if}{/snippet}

<section aria-label={key} class={{ wide: named || isLarge || hasSeveral }} {@attach watch}>
  <header class="toolbar">
    <h3 class="plain-text">{key}</h3>
    {@render slider()}
  </header>
  {#if reading.problem}<ProblemView problem={reading.problem} />
  {:else if !reading.value}<div style:height="11rem"><Loading /></div>{/if}
  <div class={['runs', type, { rows: hasSeveral || !named }]}>
    {#each cells as { subject, run, entries, entry } (run)}
      {const label = $derived(named ? `${key}, ${subject.name}` : key)}
      {const earlier = $derived(
        isHistogram || entry?.step === (step ?? steps.at(-1)) ? undefined : entry?.step,
      )}
      <div>
        <RunCaption subject={named ? subject : undefined} step={hasSeveral ? earlier : undefined} />
        {#if isHistogram}<HeatMap
            {label}
            histograms={histogramsOf(entries)}
            {extent}
            color={subject.color ?? 0}
          />
        {:else}<MediaEntryView
            {run}
            {entry}
            {label}
            most={named ? 8 : 24}
            enlarge={(file) => (enlarged = { run, file })}
          />{/if}
        {#if !hasSeveral}<RunCaption subject={undefined} step={earlier} />{/if}
      </div>
    {/each}
  </div>
  {#if subjects.length > shown.length && reading.value}
    <p class="toolbar muted">
      <Button small onclick={() => batches++}>
        {t.moreRuns(Math.min(batch, subjects.length - shown.length))}
      </Button>
      {ui.rowsShown(shown.length, subjects.length)}
    </p>
  {/if}
  {#if enlarged}<EnlargedMedia {key} {cells} {slider} bind:enlarged />{/if}
</section>

<style>
  section {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-content: start;
    gap: 0.4rem;
  }
  .wide {
    grid-column: 1 / -1;
  }
  header {
    column-gap: 1rem;
  }
  .runs {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(var(--cell-width, 17rem), 100%), 1fr));
    gap: 0.6rem 0.75rem;
  }
  .image {
    --cell-width: 10rem;
  }
  .image:not(:has(> :nth-child(4))) {
    --cell-width: 17rem;
  }
  .table,
  .html {
    grid-template-columns: repeat(auto-fit, minmax(min(26rem, 100%), 1fr));
  }
  .rows {
    grid-template-columns: minmax(0, 1fr);
  }
</style>
