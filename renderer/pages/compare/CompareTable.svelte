<script lang="ts">
  import { t } from '../../messages/compare.ts'
  import { words } from '../../messages/words.ts'
  import Duration from '../../ui/Duration.svelte'
  import Status from '../../ui/Status.svelte'
  import Time from '../../ui/Time.svelte'
  import type { Subject } from '../runs/subjects.ts'
  import ResultRows from './ResultRows.svelte'
  import type { MetricRow } from './results.ts'
  import RunHead from './RunHead.svelte'
  import SettingRows from './SettingRows.svelte'
  import { compareSettings } from '../../../contract/cluster/settings.ts'

  interface Props {
    subjects: readonly Subject[]
    metrics: readonly MetricRow[]
    /** Also show the rows that are equal for all runs. */
    everything: boolean
    /** Index of the run that the others are compared with; -1: none. */
    base: number
    pin: (id: string) => void
    remove: (id: string) => void
    turn: (metric: string) => void
  }
  const { subjects, metrics, everything, base, pin, remove, turn }: Props = $props()
  const columns = $derived(subjects.length + 1)
  const owners = $derived(new Set(subjects.map((subject) => subject.owner)))
</script>

{#snippet group(title: string)}
  <tr class="group"><th scope="rowgroup" colspan={columns}><span>{title}</span></th></tr>
{/snippet}

<!-- The table can be wider than the page, so it must be scrollable with the keyboard. -->
<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<div class="sheet-scroll" role="region" aria-label={t.sideBySide} tabindex="0">
  <table class="sheet compare" style:--runs={subjects.length}>
    <thead>
      <tr>
        <td></td>
        {#each subjects as subject (subject.id)}
          <th scope="col">
            <RunHead
              {subject}
              isBase={subject === subjects[base]}
              pin={() => pin(subject.id)}
              remove={() => remove(subject.id)}
            />
          </th>
        {/each}
      </tr>
    </thead>
    <tbody>
      <tr>
        <th scope="row">{words.state}</th>
        {#each subjects as subject (subject.id)}<td><Status state={subject.state} /></td>{/each}
      </tr>
      <tr>
        <th scope="row">{t.duration}</th>
        {#each subjects as subject (subject.id)}
          <td><Duration from={subject.started_at} to={subject.finished_at} /></td>
        {/each}
      </tr>
      {#if everything || owners.size > 1}
        <tr>
          <th scope="row">{words.owner}</th>
          {#each subjects as subject (subject.id)}<td>{subject.owner}</td>{/each}
        </tr>
      {/if}
      {#if everything}
        <tr>
          <th scope="row">{t.started}</th>
          {#each subjects as subject (subject.id)}
            <td><Time at={subject.started_at} relative /></td>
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
        settings={compareSettings(subjects.map(({ params }) => params))}
        {everything}
        {base}
        {columns}
        none={t.noParameters}
      />
    </tbody>
    <tbody>
      {@render group(t.rest)}
      <SettingRows
        settings={compareSettings(subjects.map(({ settings }) => settings))}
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
    min-width: calc(11rem + var(--runs) * 12rem);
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
  /* Row headers stay visible while the table scrolls. */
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
