<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/charts.ts'
  import { figure } from '../../ui/format.ts'
  import ShowMore from '../../ui/ShowMore.svelte'
  import KeyValues from '../runs/KeyValues.svelte'
  import type { Subject } from '../runs/subjects.ts'
  import { layoutOf, linesOf } from './layout.ts'
  import MetricChart from './MetricChart.svelte'
  import ValueBars from './ValueBars.svelte'
  import { chartView } from './view.ts'

  /** Shows the metrics `keys`. Only the charts that are shown load their points. */
  interface Props {
    subjects: readonly Subject[]
    keys: readonly string[]
    /** The metrics that can be the x axis. */
    xKeys: readonly string[]
  }
  const { subjects, keys, xKeys }: Props = $props()
  const { router } = getConsole()
  const { group } = $derived(chartView(router))
  const { charts, values } = $derived(layoutOf(subjects, keys))
</script>

{#if charts.length}
  <ShowMore items={charts} size={12}>
    {#snippet children(shown)}
      <div class="auto-grid" style:--column="max(17rem, 30%)">
        {#each shown as { title, keys, axis } (keys[0])}
          <MetricChart {title} lines={linesOf(subjects, keys, group)} defaultAxis={axis} metrics={xKeys} />
        {/each}
      </div>
    {/snippet}
  </ShowMore>
  <small>{t.zoomHint}</small>
{/if}
{#if values.length && charts.length}<h3>{t.values}</h3>{/if}
{#if values.length && subjects.length === 1}
  <KeyValues entries={values.map((key) => [key, figure(subjects[0]?.metrics.get(key)?.last)])} />
{:else if values.length}
  <ShowMore items={values} size={12}>
    {#snippet children(shown)}
      <div class="field-grid">
        {#each shown as key (key)}<ValueBars {key} {subjects} {group} />{/each}
      </div>
    {/snippet}
  </ShowMore>
{/if}

<style>
  small {
    margin-inline-start: auto;
    font-size: var(--size-s);
  }
</style>
