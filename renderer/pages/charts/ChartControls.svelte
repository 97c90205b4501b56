<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { axes, t } from '../../messages/charts.ts'
  import Select from '../../ui/Select.svelte'
  import { chartView, metricOfAxis } from './view.ts'

  interface Props {
    /** The metrics that can be the x axis. */
    metrics: readonly string[]
    /** The parameters that the runs can be grouped by. */
    parameters?: readonly string[]
  }
  const { metrics, parameters = [] }: Props = $props()
  const { router } = getConsole()
  const { axis = '', smoothing, log, group } = $derived(chartView(router))
  const xKeys = $derived([...new Set([...metrics, metricOfAxis(axis) ?? []].flat())])
  // Browsers limit how often a page may change its URL, so the value is applied when the drag ends.
  let dragged = $derived(smoothing)
</script>

<div class="toolbar" style:column-gap="1rem">
  <label class="toolbar">
    {t.smoothing}
    <input
      type="range"
      min="0"
      max="0.99"
      step="0.01"
      style:width="5rem"
      bind:value={dragged}
      onchange={() => router.setQuery({ smoothing: dragged ? String(dragged) : undefined })}
    />
    <span class="number" aria-hidden="true">{dragged.toFixed(2)}</span>
  </label>
  <label style:align-items="center">
    <input
      type="checkbox"
      checked={log}
      onchange={() => router.setQuery({ y: log ? undefined : 'log' })}
    />{t.log}
  </label>
  <Select
    width="8rem"
    label={t.x}
    options={[
      ['', t.defaultAxis],
      ...Object.entries(axes),
      ...xKeys.map((key) => [`metrics.${key}`, key] as const),
    ]}
    current={axis}
    select={(x) => router.setQuery({ x })}
  />
  {#if parameters.length}
    <Select
      width="8rem"
      label={t.group}
      options={[['', t.noGroup], ...parameters.map((key) => [key, key] as const)]}
      current={group}
      select={(key) => router.setQuery({ group: key })}
    />
  {/if}
</div>
