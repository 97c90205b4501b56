<script lang="ts">
  import { t } from '../../messages/compare.ts'
  import { words } from '../../messages/words.ts'
  import Duration from '../../ui/Duration.svelte'
  import Status from '../../ui/Status.svelte'
  import Time from '../../ui/Time.svelte'
  import ResultRows from './ResultRows.svelte'
  import type { MetricRow, Run } from './results.ts'
  import RunHead from './RunHead.svelte'
  import SettingRows from './SettingRows.svelte'
  import { compareSettings, settingsOf } from '../../../contract/cluster/settings.ts'

  interface Props {
    runs: readonly Run[]
    metrics: readonly MetricRow[]
    /** Also show the rows that are equal for all runs. */
    everything: boolean
    /** Index of the run that the others are compared with; -1: none. */
    base: number
    pin: (id: string) => void
    remove: (id: string) => void
    turn: (metric: string) => void
  }
  const { runs, metrics, everything, base, pin, remove, turn }: Props = $props()
  const settings = $derived(runs.map(({ experiment }) => settingsOf(experiment)))
  const columns = $derived(runs.length + 1)
  const owners = $derived(new Set(runs.map(({ experiment }) => experiment.owner)))
</script>

{#snippet group(title: string)}
  <tr class="group"><th scope="rowgroup" colspan={columns}><span>{title}</span></th></tr>
{/snippet}

<!-- Wider than the page, it is scrolled by the arrow keys too. -->
<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<div class="sheet-scroll" role="region" aria-label={t.sideBySide} tabindex="0">
  <table class="sheet compare" style:--runs={runs.length}>
    <thead>
      <tr>
        <td></td>
        {#each runs as run (run.experiment.id)}
          <th scope="col">
            <RunHead
              {run}
              isBase={run === runs[base]}
              pin={() => pin(run.experiment.id)}
              remove={() => remove(run.experiment.id)}
            />
          </th>
        {/each}
      </tr>
    </thead>
    <tbody>
      <tr>
        <th scope="row">{words.state}</th>
        {#each runs as { experiment } (experiment.id)}<td><Status state={experiment.state} /></td>{/each}
      </tr>
      <tr>
        <th scope="row">{t.duration}</th>
        {#each runs as { experiment } (experiment.id)}
          <td><Duration from={experiment.started_at} to={experiment.finished_at} /></td>
        {/each}
      </tr>
      <tr>
        <th scope="row">{t.gpus}</th>
        {#each runs as { experiment } (experiment.id)}<td class="number">{experiment.gpus}</td>{/each}
      </tr>
      {#if everything || owners.size > 1}
        <tr>
          <th scope="row">{words.owner}</th>
          {#each runs as { experiment } (experiment.id)}<td>{experiment.owner}</td>{/each}
        </tr>
      {/if}
      {#if everything}
        <tr>
          <th scope="row">{t.submitted}</th>
          {#each runs as { experiment } (experiment.id)}
            <td><Time at={experiment.created_at} relative /></td>
          {/each}
        </tr>
      {/if}
    </tbody>
    {#if metrics.length}
      <tbody>
        {@render group(t.results)}
        <ResultRows {metrics} {base} {turn} />
      </tbody>
    {/if}
    <tbody>
      {@render group(t.parameters)}
      <SettingRows
        settings={compareSettings(settings.map(({ parameters }) => parameters))}
        {everything}
        {base}
        {columns}
        none={t.noParameters}
      />
    </tbody>
    <tbody>
      {@render group(t.rest)}
      <SettingRows
        settings={compareSettings(settings.map(({ rest }) => rest))}
        {everything}
        {base}
        {columns}
        none={t.sameSpec}
      />
    </tbody>
  </table>
</div>

<style>
  .compare {
    table-layout: fixed;
    min-width: calc(11rem + var(--runs) * 9.5rem);
  }
  .compare thead :is(td, th):first-child {
    width: 11rem;
  }
  .compare :global(:is(td, th)) {
    overflow: hidden;
    text-overflow: ellipsis;
    vertical-align: top;
    text-align: start;
  }
  /* What a row is about stays in sight, however far the others are scrolled. */
  .compare :global(:is(td, th):first-child) {
    position: sticky;
    inset-inline-start: 0;
    z-index: 1;
    background: var(--surface);
  }
  .compare :global(tbody th) {
    padding-block: calc(var(--cell) + 0.3rem);
    font-weight: 500;
    color: var(--text-2);
  }
  .compare :global(td) {
    padding-block: calc(var(--cell) + 0.3rem);
    height: auto;
  }
  .compare :global(tbody tr:last-child th) {
    border-bottom: 0;
  }
  .compare .group th {
    position: static;
    overflow: visible;
    border-bottom: 1px solid var(--line);
    padding-top: 1.1rem;
    font-weight: 600;
    color: var(--text);
  }
  .group span {
    position: sticky;
    inset-inline-start: 1rem;
  }
</style>
