<script lang="ts">
  import Nested from '@lucide/svelte/icons/corner-down-right'
  import { parentTag, type Run, stateOfRun } from '../../../contract/tracking/run.ts'
  import { getConsole } from '../../app/context.ts'
  import { href, projectHref } from '../../app/routes.ts'
  import { localized } from '../../messages/localized.ts'
  import { t } from '../../messages/runs.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Duration from '../../ui/Duration.svelte'
  import { figuresFor } from '../../ui/format.ts'
  import Status from '../../ui/Status.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column, Sort } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import { splitField, titleOf, valueOf } from './fields.ts'
  import { commandOf, runSubject, timeOf } from './subjects.ts'
  import { groupFilter, nested, parseSort, sortText } from './table-view.ts'
  import { groupTag } from './tags.ts'
  import { logQuote } from '../../../contract/messages/log-quote.ts'

  /** `selection` can also hold runs of other pages. */
  let {
    runs,
    fields,
    selection = $bindable(),
  }: { runs: readonly Run[]; fields: readonly string[]; selection: readonly Run[] } = $props()
  const { router } = getConsole()
  const sort = $derived(parseSort(router.query('sort')))
  const subjects = $derived(new Map(runs.map((run) => [run.id, runSubject(run)])))
  const columns = $derived<Column<Run>[]>([
    { key: 'attributes.run_name', title: words.name, cell: name, sortable: true },
    ...fields
      .filter((key) => key !== 'attributes.run_name')
      .map((key) => ({
        key,
        title: titleOf(key),
        cell,

        sortable: true,
      })),
  ])
  const figures = $derived(
    new Map(fields.map((field) => [field, figuresFor(runs.map((run) => contentOf(run, field)))])),
  )
  const selected = $derived(new Set(selection.map(({ id }) => id).filter((id) => subjects.has(id))))
  const select = (ids: ReadonlySet<string>) =>
    (selection = [
      ...selection.filter(({ id }) => !subjects.has(id)),
      ...runs.filter(({ id }) => ids.has(id)),
    ])
  const change = (to: Sort | undefined) =>
    router.setQuery({ sort: sortText(to), page: undefined, view: 'table' })

  function contentOf(run: Run, field: string) {
    const { kind, key } = splitField(field)
    if (kind === 'tags') return run.tags[key]
    if (kind !== 'attributes') return valueOf(subjects.get(run.id) ?? runSubject(run), field)
    return {
      user_id: run.owner,
      command: commandOf(run),
      reason: run.reason && (logQuote(run.reason.text) ?? localized(run.reason)),
    }[key]
  }
</script>

{#snippet name(run: Run)}
  <span class="name">
    {#if run.tags[parentTag]}<span role="img" aria-label={t.nested} title={t.nested}>
        <Nested size={13} />
      </span>{/if}
    <a class="value" href={href('run', { id: run.id })} title={run.name}>{run.name || run.id}</a>
    {#if run.previous?.relation === 'unsure'}<Badge>{t.mayBeSame}</Badge>{/if}
  </span>
{/snippet}
{#snippet cell(run: Run, field: string)}
  {#if field === 'attributes.status'}<Status state={stateOfRun[run.status]} />
  {:else if field === 'attributes.start_time'}<Time at={timeOf(run.start_time)} relative />
  {:else if field === 'attributes.duration'}<Duration
      from={timeOf(run.start_time)}
      to={timeOf(run.end_time)}
    />
  {:else if field === `tags.${groupTag}` && run.tags[groupTag]}
    {const group = $derived(run.tags[groupTag])}
    <a class="value" href={projectHref(run.project, { q: groupFilter(group), view: 'table' })}>{group}</a>
  {:else}
    {const value = $derived(contentOf(run, field))}
    <span
      class={{ value: true, number: typeof value === 'number', mono: field === 'attributes.command' }}
      title={value?.toString()}
    >
      {figures.get(field)?.(value)}
    </span>
  {/if}
{/snippet}

<div>
  <Table
    label={t.runs}
    rows={sort ? runs : nested(runs)}
    {columns}
    key={({ id }) => id}
    rowName={(run) => run.name}
    {selected}
    {select}
    order={{ sort, change }}
  />
</div>

<style>
  div {
    --row: 2.125rem;
  }
  /* The titles and the names stay visible while the table scrolls. */
  div :global(.sheet-scroll) {
    max-height: max(20rem, 100dvh - 16rem);
    border-bottom: 1px solid var(--line);
  }
  div :global(thead) {
    position: sticky;
    top: 0;
    z-index: 3;
  }
  div :global(tr) {
    background: var(--surface);
  }
  div :global(tr.selected) {
    background: var(--accent-soft);
  }
  div :global(tr > :nth-child(2)) {
    position: sticky;
    inset-inline-start: 0;
    z-index: 2;
    background: inherit;
  }
  .name {
    display: flex;
    align-items: center;
    gap: 0.35rem;
    font-weight: 530;
    color: var(--text-3);
  }
  .value {
    display: block;
    max-width: min(18rem, 35vw);
    overflow: hidden;
    text-overflow: ellipsis;
  }
</style>
