<script lang="ts">
  import type { Snippet } from 'svelte'
  import type { Run } from '../../../contract/tracking/run.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/runs.ts'
  import Card from '../../ui/Card.svelte'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import { listed, maxComparedRuns } from '../compare/chosen.ts'
  import { filterOfIds, loadRuns } from './load-runs.ts'
  import RunList from './RunList.svelte'
  import RunResults from './RunResults.svelte'
  import { runSubject, labelled } from './subjects.ts'

  /** Shows a page of runs beside the results of those that are selected, or else of all. */
  interface Props {
    runs: readonly Run[]
    selection: readonly Run[]
    pages: Snippet
  }
  let { runs, selection = $bindable(), pages }: Props = $props()
  const { api, router } = getConsole()
  const idsOf = (some: readonly Run[]) => some.map(({ id }) => id)
  /** The unselected runs are loaded too, so that a change of the selection needs no request. */
  const wanted = $derived(
    [...new Set(idsOf([...selection, ...runs]))].slice(0, maxComparedRuns).sort().join(),
  )
  const reading = new Reading(() =>
    loadRuns(api, { filter: filterOfIds(listed(wanted)) }, router.query('metric')),
  )
  const partial = $derived(reading.value?.partial ?? false)
  const search = $derived(partial && router.query('metric'))
  const live = $derived([...selection, ...runs].some(({ status }) => status === 'RUNNING'))
  $effect(() => {
    void [wanted, search]
    return poll(reading, live ? 4000 : 30_000)
  })

  const subjects = $derived.by(() => {
    const loaded = new Map(reading.value?.items.map((run) => [run.id, run]))
    const all = new Map([...runs, ...selection].map((run) => [run.id, loaded.get(run.id) ?? run]))
    return labelled([...all.values()].map(runSubject))
  })
  const selected = $derived(new Set(idsOf(selection)))
  const shown = $derived(
    subjects.filter(({ id }) => !selected.size || selected.has(id)).slice(0, maxComparedRuns),
  )
  const select = (ids: ReadonlySet<string>) =>
    (selection = [...new Map([...selection, ...runs].map((run) => [run.id, run])).values()].filter(({ id }) =>
      ids.has(id),
    ))
</script>

<div class="columns">
  <div class="runs">
    <Card flush><RunList {subjects} {shown} {selected} {select} />{@render pages()}</Card>
  </div>
  <div class="stack">
    {#if reading.problem}<ProblemView problem={reading.problem} />{/if}
    {#if selected.size > maxComparedRuns}<p class="muted">{t.tooMany(maxComparedRuns)}</p>{/if}
    {#if reading.value}<RunResults subjects={shown} {partial} />
    {:else if !reading.problem}<Loading />{/if}
  </div>
</div>

<style>
  .columns {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-items: start;
    gap: var(--gap);
    --list-height: 12rem;
  }
  @media (width >= 760px) {
    .columns {
      grid-template-columns: 14.5rem minmax(0, 1fr);
      --list-height: calc(100dvh - 16.5rem);
    }
    .runs {
      position: sticky;
      top: 0;
    }
  }
</style>
