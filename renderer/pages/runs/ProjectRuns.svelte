<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t as paging } from '../../messages/files.ts'
  import { attributes, t } from '../../messages/runs.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import Choice from '../../ui/Choice.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import RichText from '../../ui/RichText.svelte'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import ExportButton from './ExportButton.svelte'
  import FieldPicker from './FieldPicker.svelte'
  import { parseFields } from './fields.ts'
  import ProjectResults from './ProjectResults.svelte'
  import RunGroups from './RunGroups.svelte'
  import RunTable from './RunTable.svelte'
  import RunToolbar from './RunToolbar.svelte'
  import { RunSelection } from './selection.svelte.ts'
  import { defaultFields, filterOf, keysFor, orderBy, parseSort } from './table-view.ts'
  import { isInternalTag } from './tags.ts'
  import { idFilter } from '../../../contract/tracking/run.ts'

  /** `project` is OWNER/NAME, and `mlflowName` is the name under which the user's MLflow client finds it. */
  const { project, mlflowName }: { project: string; mlflowName: string } = $props()
  const { api, router } = getConsole()
  const known = new Reading(() => api.call('projects.keys', { params: { project } }))
  const keys = $derived(known.value ?? { params: [], metrics: [], tags: [] })
  const chosen = $derived(router.query('columns') ? parseFields(router.query('columns')) : undefined)
  const page = $derived(router.query('page'))
  const body = $derived({
    projects: [project],
    filter: filterOf(router.query('q')),
    order_by: orderBy(parseSort(router.query('sort'))),
    keys: keysFor(chosen ?? defaultFields(keys)),
    all: !!router.query('all'),
    page_token: page || undefined,
  })
  const found = new Reading(() => api.call('runs.search', { body }))
  const request = $derived((chosen ?? known.value ?? known.problem) && JSON.stringify(body))
  const runs = $derived(found.value?.items ?? [])
  const next = $derived(found.value?.next_page_token ?? '')
  const fields = $derived(chosen ?? defaultFields(keys, runs))
  const selection = new RunSelection(router, () => runs)
  const views = (['results', 'table', 'groups'] as const).map((key) => ({ key, title: t[key] }))
  // An address that names columns or an order is that of a table.
  const view = $derived(
    views.find(({ key }) => key === router.query('view'))?.key ??
      (chosen || router.query('sort') ? 'table' : 'results'),
  )
  const by = $derived(parseFields(router.query('by')))
  const { filter, order_by, all } = $derived(body)
  const exported = $derived.by(() => {
    if (view === 'groups' && by.length) return { filter, group_by: by }
    return selection.runs.length
      ? { filter: idFilter(selection.runs), order_by, all: true }
      : { filter, order_by, all }
  })
  $effect(() => poll(known, 10_000))
  $effect(() => (request ? poll(found, 3000) : undefined))

  /** The token of the page before each visited page. After a reload, Previous leads to the first page. */
  const previous: Record<string, string> = {}
  function forward() {
    previous[next] = page
    router.turnTo({ page: next })
  }
</script>

{#snippet pages()}
  <div class="sheet-more" style:flex-wrap="wrap">
    <span class="number">{t.total(found.value?.total ?? 0)}</span>
    {#if all || runs.some(({ previous }) => previous?.relation === 'continued')}
      <Button
        small
        kind="quiet"
        onclick={() => router.setQuery({ all: all ? undefined : '1', page: undefined })}
      >
        {all ? t.hideContinued : t.showContinued}
      </Button>
    {/if}
    {#if page || next}
      <Button small disabled={!page} onclick={() => router.turnTo({ page: previous[page] })}>
        {paging.previous}
      </Button>
      <Button small disabled={!next || next === page} onclick={forward}>{paging.next}</Button>
    {/if}
  </div>
{/snippet}

<div class="stack">
  <RunToolbar {runs} bind:selection={selection.runs} refresh={() => void found.refresh()}>
    {#if view === 'table'}
      <FieldPicker
        title={t.columns}
        keys={{
          ...keys,
          tags: keys.tags.filter((key) => !isInternalTag(key)),
          attributes: Object.keys(attributes),
        }}
        truncated={known.value?.truncated}
        {fields}
        change={(columns) => router.setQuery({ columns, view })}
      />
    {:else if view === 'groups'}
      <FieldPicker
        title={t.groupsBy}
        keys={{ params: keys.params, tags: keys.tags.filter((key) => !isInternalTag(key)) }}
        truncated={known.value?.truncated}
        fields={by}
        change={(by) => router.setQuery({ by })}
      />
    {/if}
    <ExportButton {project} choice={exported} disabled={!runs.length} />
    <Choice label={t.view} options={views} current={view} select={(view) => router.turnTo({ view })} />
  </RunToolbar>
  {#if found.problem}<ProblemView problem={found.problem} />{/if}
  {#if runs.length && view === 'groups'}
    {#key by.join()}<RunGroups {project} {filter} {by} />{/key}
  {:else if runs.length && view === 'results'}
    <ProjectResults {runs} bind:selection={selection.runs} {pages} />
  {:else}
    <Card flush>
      {#if runs.length || page}
        {#key page}<RunTable {runs} {fields} bind:selection={selection.runs} />{/key}
        {@render pages()}
      {:else if !found.value}{#if !found.problem}<Loading />{/if}
      {:else if body.filter}<EmptyState title={t.noMatch} />
      {:else}
        <EmptyState title={t.noRuns}>
          <RichText text={t.noRunsHint} />
          <CodeBlock
            code={`import mlflow\nmlflow.set_experiment(${JSON.stringify(mlflowName)})\nmlflow.autolog()`}
          />
        </EmptyState>
      {/if}
    </Card>
  {/if}
</div>
