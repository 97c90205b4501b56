<script lang="ts">
  import Download from '@lucide/svelte/icons/download'
  import { urlOf } from '../../../contract/api/client.ts'
  import { routes } from '../../../contract/api/routes.ts'
  import { getConsole } from '../../app/context.ts'
  import { locale } from '../../messages/language.ts'
  import { t } from '../../messages/queue.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import Loading from '../../ui/Loading.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import { chartMonths, monthName, shortMonth, waitText } from './usage.ts'

  /** `months` are newest first. */
  const {
    months,
    current,
    select,
  }: { months: readonly string[]; current: string; select: (month: string) => void } = $props()
  const { api } = getConsole()
  const query = { by: 'month', from: '1970-01-01' } as const
  const reading = new Reading(() => api.call('usage.get', { query }))
  void reading.refresh()
  const bars = $derived(chartMonths(months, reading.value?.rows ?? []))
  const maxHours = $derived(Math.max(1, ...bars.map(({ hours }) => hours)))
  const maxWait = $derived(Math.max(60, ...bars.map(({ wait }) => wait ?? 0)))
  const compact = new Intl.NumberFormat(locale, { notation: 'compact', maximumFractionDigits: 1 })
</script>

{#snippet bar(text: string, share: number, color: number)}
  <span class="cell number" aria-hidden="true">
    {text}<span class="bar" style:height="{share * 4.5}rem" style:background="var(--series-{color})"></span>
  </span>
{/snippet}

<Card title={t.byMonth}>
  {#snippet aside()}
    <Button small icon={Download} href={urlOf(routes['usage.csv'], { query })}>{t.exportMonths}</Button>
  {/snippet}
  {#if reading.value}
    <div class="chart">
      <div><span class="cell">{t.gpuHoursUsed}</span><span class="cell">{t.meanWait}</span></div>
      <div class="months" {@attach (element) => element.scrollTo(element.scrollWidth, 0)}>
        {#each bars as { month, hours, wait, maxWait: longest, starts }, at (month)}
          {const waits = $derived(
            wait === null ? t.noWaits : t.waits(starts, waitText(wait), waitText(longest)),
          )}
          {const label = $derived(`${t.monthHours(monthName(month), hours.toFixed(1))} ${waits}`)}
          <button type="button" title={label} aria-pressed={month === current} onclick={() => select(month)}>
            {@render bar(compact.format(hours), hours / maxHours, 1)}
            {@render bar(waitText(wait), (wait ?? 0) / maxWait, 2)}
            <span class="visually-hidden">{label}</span>
            <span aria-hidden="true">{shortMonth(month)}</span>
            {#if at === 0 || month.endsWith('-01')}<span aria-hidden="true">{month.slice(0, 4)}</span>{/if}
          </button>
        {/each}
      </div>
    </div>
    <p>{t.waitNote}</p>
  {:else}<Loading problem={reading.problem} />{/if}
</Card>

<style>
  .chart {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    gap: 0.75rem;
    font-size: var(--size-s);
  }
  .months {
    display: flex;
    overflow-x: auto;
  }
  button {
    position: relative;
    display: flex;
    flex: 1 0 auto;
    flex-direction: column;
    align-items: stretch;
    min-width: 3.25rem;
    padding: 0;
    border: 0;
    border-radius: var(--radius-s);
    background: none;
    color: var(--text-2);
    font: inherit;
    text-align: center;
    outline-offset: -2px;
    cursor: pointer;
  }
  button:hover,
  button[aria-pressed='true'] {
    background: var(--accent-soft);
    color: var(--text);
  }
  .cell {
    display: flex;
    flex-direction: column;
    justify-content: end;
    height: 6.25rem;
    white-space: nowrap;
  }
  button .cell {
    align-items: center;
    padding-inline: 0.2rem;
    border-bottom: 1px solid var(--line);
  }
  .bar {
    width: 1.75rem;
    border-radius: 2px 2px 0 0;
    print-color-adjust: exact;
  }
  p {
    margin-top: 0.5rem;
    font-size: var(--size-s);
    color: var(--text-3);
  }
</style>
