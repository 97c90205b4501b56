import type { Console } from '../../app/context.ts'
import { t } from '../../messages/compare.ts'
import { FullExperiments } from '../../state/full-experiments.svelte.ts'
import { poll, Reading } from '../../ui/read.svelte.ts'
import { filterOfIds, loadRuns } from '../runs/load-runs.ts'
import { loadSharedMetrics } from '../runs/shared-metrics.ts'
import { experimentSubject, runSubject, labelled } from '../runs/subjects.ts'
import { listed, maxCompared, maxComparedRuns } from './chosen.ts'

/**
 * Follows the runs (`runs=`) or else the experiments (`ids=`) that the URL names. Call it while a component
 * initializes. Returns a function that gives the current state.
 */
export function followCompared({ api, cluster, router }: Console) {
  const parameter = $derived(router.query('runs') ? 'runs' : 'ids')
  const text = $derived(router.query(parameter))
  const ofRuns = $derived(parameter === 'runs')
  const ids = $derived(listed(text).slice(0, ofRuns ? maxComparedRuns : maxCompared))
  const full = new FullExperiments(api, cluster, () => (ofRuns ? [] : ids))
  const experiments = $derived([...new Set(ids.flatMap((id) => full.get(id) ?? []))])
  const wanted = $derived(ofRuns ? ids.join() : experiments.map(({ id }) => id).join())

  const reading = new Reading(async () => {
    const requestedIds = listed(wanted)
    const searches = ofRuns
      ? [{ filter: filterOfIds(requestedIds) }]
      : requestedIds.map((experiment) => ({ experiment }))
    const found = await Promise.all(searches.map((which) => loadRuns(api, which, router.query('metric'))))
    // The cluster chooses the run that stands for an experiment, as it does for sweeps.
    const metrics = await Promise.all(
      found.map(async ({ items, shared }, at) =>
        !ofRuns && items.length > 1 ? loadSharedMetrics(api, requestedIds[at] ?? '') : shared,
      ),
    )
    const shared = new Map(metrics.map((one, at) => [requestedIds[at], one]))
    return {
      asked: requestedIds,
      shared,
      runs: found.flatMap(({ items }) => items),
      partial: found.some(({ partial }) => partial),
    }
  })
  const { asked = [], runs = [], partial = false, shared } = $derived({ ...reading.value })
  const subjects = $derived(
    labelled(
      ofRuns
        ? ids.flatMap((id) => runs.filter((run) => run.id === id).map(runSubject))
        : experiments.map((one) => experimentSubject(one, runs, shared?.get(one.id))),
    ),
  )
  const live = $derived(subjects.some(({ finished_at }) => !finished_at))
  const search = $derived(partial && router.query('metric'))
  $effect(() => {
    void search
    if (wanted) return poll(reading, live ? 4000 : 30_000)
  })

  function problemOf(id: string) {
    const isMissing = ofRuns
      ? asked.includes(id) && !runs.some((run) => run.id === id)
      : full.problem(id)?.code === 'not_found'
    return isMissing
      ? { message: (ofRuns ? t.runNotFound : t.notFound)(id), hint: t.notFoundHint }
      : full.problem(id)
  }
  return () => ({
    ids,
    ofRuns,
    subjects: reading.value || reading.problem ? subjects : [],
    partial,
    problem: reading.problem,
    problemOf,
    remove: (id: string) => router.setQuery({ [parameter]: ids.filter((one) => one !== id).join() }),
  })
}
