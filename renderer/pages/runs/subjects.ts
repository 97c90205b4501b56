import type { Experiment } from '../../../contract/api/objects.ts'
import { compareSettings, settingsOf } from '../../../contract/cluster/settings.ts'
import {
  type MetricSummary,
  parentTag,
  type Run,
  type RunSeries,
  stateOfRun,
} from '../../../contract/tracking/run.ts'
import { commandText } from '../../../contract/workload/command-text.ts'
import type { RunState } from '../../../contract/workload/states.ts'
import { href } from '../../app/routes.ts'
import { inOrder } from '../../ui/order.ts'
import { groupTag, xAxesOf } from './tags.ts'

export interface SubjectMetric extends Omit<MetricSummary, 'step' | 'time'> {
  /** The ID of the run that has the points. */
  readonly run: string
  /** The points, if the user cannot read that run. */
  readonly series?: RunSeries
}

/** A run or an experiment, as charts and comparisons show it. */
export interface Subject {
  readonly id: string
  readonly name: string
  readonly href: string
  readonly owner: string
  readonly state: RunState
  readonly started_at: string | null
  readonly finished_at: string | null
  /** The ID of the experiment, or undefined for a run from outside the cluster. */
  readonly experiment: string | undefined
  readonly params: ReadonlyMap<string, string>
  /** Other settings, such as the command and the environment. */
  readonly settings: ReadonlyMap<string, string>
  readonly metrics: ReadonlyMap<string, SubjectMetric>
  /** The ID of the run that has the media. */
  readonly runId?: string | undefined
  /** The default x axis of the metrics that match each pattern. */
  readonly xAxes?: ReadonlyMap<string, string>
  /** The number of its color. Default: its position among the subjects. */
  readonly color?: number
}

/** The tags in which MLflow's client records the script and its commit. */
export const sourceTags = { script: 'mlflow.source.name', commit: 'mlflow.source.git.commit' } as const

/** Converts milliseconds since 1970 to RFC 3339. A client can send any number, so it is null if no date can hold it. */
export const timeOf = (ms: number | null): string | null => new Date(ms ?? NaN).toJSON()

export const commandOf = ({ job, tags }: Run): string | undefined =>
  job ? commandText(job.command) : tags[sourceTags.script]

const metricsOf = ({ id, metrics }: Run) =>
  Object.entries(metrics).map(([key, summary]) => [key, { ...summary, run: id }] as const)

export function runSubject(run: Run): Subject {
  const { id, name, owner, job } = run
  const group = run.tags[groupTag]
  const settings = {
    project: run.project,
    command: commandOf(run),
    environment: job?.environment,
    commit: job?.git?.commit ?? run.tags[sourceTags.commit],
    inputs: [...(job?.inputs ?? []), ...run.datasets.map(({ name, digest }) => `${name} (${digest})`)].join(
      ', ',
    ),
  }
  return {
    id,
    name: name || id,
    href: href('run', { id }),
    owner,
    state: stateOfRun[run.status],
    started_at: timeOf(run.start_time),
    finished_at: timeOf(run.end_time),
    experiment: job?.experiment,
    runId: id,
    xAxes: xAxesOf([run]),
    // As a parameter, the group can be compared and can group the curves.
    params: new Map([...(group ? [[groupTag, group] as const] : []), ...Object.entries(run.params)]),
    settings: new Map(Object.entries(settings).flatMap(([key, value]) => (value ? [[key, value]] : []))),
    metrics: new Map(metricsOf(run)),
  }
}

/** If several runs of the experiment have the same parameter or metric, the newest top-level run wins. */
export function experimentSubject(
  experiment: Experiment,
  runs: readonly Run[],
  shared?: Subject['metrics'],
): Subject {
  const { id } = experiment
  const nesting = ({ tags }: Run) => Number(parentTag in tags)
  const own = runs
    .filter(({ job }) => job?.experiment === id)
    .sort((a, b) => nesting(b) - nesting(a) || a.start_time - b.start_time)
  const { parameters, rest } = settingsOf(experiment)
  return {
    ...experiment,
    href: href('experiment', { id }),
    experiment: id,
    runId: own.at(-1)?.id,
    xAxes: xAxesOf(own),
    params: new Map([...parameters, ...own.flatMap(({ params }) => Object.entries(params))]),
    settings: rest,
    metrics: shared ?? new Map(own.flatMap(metricsOf)),
  }
}

/** Adds the end of the ID to each name that occurs more than once. */
export const withUniqueNames = (subjects: readonly Subject[]): Subject[] =>
  subjects.map((one) =>
    subjects.some((other) => other !== one && other.name === one.name)
      ? { ...one, name: `${one.name} ${one.id.slice(-4)}` }
      : one,
  )

export const metricKeysOf = (subjects: readonly Subject[], search = ''): string[] =>
  [...new Set(subjects.flatMap(({ metrics }) => [...metrics.keys()]))]
    .filter((key) => key.toLowerCase().includes(search.toLowerCase()))
    .sort(inOrder)

/** Returns up to 200 parameters whose values differ. */
export const differingParams = (subjects: readonly Subject[]): string[] =>
  compareSettings(subjects.map(({ params }) => params))
    .flatMap(({ name, differs }) => (differs ? name : []))
    .slice(0, 200)

/** Returns the Python module whose calls would add to this run. MLflow's client tags its runs with their source. */
export const libraryOf = ({ tags }: Run) => ('mlflow.source.type' in tags ? 'mlflow' : 'submarine')
