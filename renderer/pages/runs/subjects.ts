import type { Experiment } from '../../../contract/api/objects.ts'
import { compareSettings, optionsOf, settingsOf } from '../../../contract/cluster/settings.ts'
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
import { colorsOf } from './run-colors.ts'
import { commitText } from '../../../contract/workload/git-record.ts'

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
    commit: job?.git ? commitText(job.git) : run.tags[sourceTags.commit],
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

/** Returns the parameters and the options of the command, without their dashes. A logged parameter wins. */
function optionValues({ params, settings }: Subject): Map<string, string> {
  const all = [...optionsOf(settings.get('command') ?? '').options, ...params].filter(
    ([, value]) => value !== '…',
  )
  return new Map(all.map(([key, value]) => [key.replace(/^[-$#]+/, ''), value]))
}

/** Tells subjects of the same name apart by up to two parameters that differ, or else by the end of their IDs. */
function namesOf(same: readonly Subject[]): string[] {
  const labels = same.map((): string[] => [])
  const distinct = () => new Set(labels.map(String)).size
  for (const { name, values } of compareSettings(same.map(optionValues)).sort((a, b) =>
    inOrder(a.name, b.name),
  )) {
    const tellsMore = new Set(labels.map((label, at) => `${label.join()} ${values[at]}`)).size > distinct()
    if (tellsMore && labels.every(({ length }) => length < 2))
      for (const [at, value] of values.entries())
        if (value !== undefined) labels[at]?.push(`${name}=${value.slice(0, 20)}`)
  }
  const names = same.map(({ name }, at) => [name, ...(labels[at] ?? [])].join(' '))
  return names.map((name, at) =>
    names.indexOf(name) === names.lastIndexOf(name) ? name : `${name} ${same[at]?.id.slice(-4)}`,
  )
}

/** Gives the subjects that are shown together their labels and their colors. */
export function labelled(subjects: readonly Subject[]): Subject[] {
  const groups = [...Map.groupBy(subjects, ({ name }) => name).values()]
  const names = new Map(groups.flatMap((same) => namesOf(same).map((name, at) => [same[at], name] as const)))
  // An experiment and its only run are the same thing to the user.
  const isAlone = ({ experiment }: Subject) =>
    subjects.filter((one) => one.experiment === experiment).length === 1
  const colors = colorsOf(subjects.map((one) => (isAlone(one) && one.experiment) || one.id))
  return subjects.map((one, at) => ({ ...one, name: names.get(one) ?? one.name, color: colors[at]! }))
}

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
