import { counted } from '../../contract/grammar/counted.ts'
import { formatModelMount } from '../../contract/kinds/model.ts'
import { formatDuration } from '../../contract/grammar/duration.ts'
import { tagsOf } from '../../contract/workload/experiment-search.ts'
import type { Cluster, Event, Experiment, Task } from '../../contract/api/objects.ts'
import type { Node } from '../../contract/cluster/nodes.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import type { Resources } from '../../contract/grammar/resources.ts'
import type { Reservation } from '../../contract/workload/scheduling.ts'
import { isFinal } from '../../contract/workload/states.ts'
import {
  type EarlierAttempt,
  earlierAttempts,
  lastSafeCopy,
  mostEarlier,
  taskName,
} from '../../contract/workload/tasks.ts'
import type { Terminal } from '../terminal.ts'
import { progressOf, runtimeOf, stateOf, stateStyle } from './experiment-table.ts'
import { gpuUseTable, nodeGpus } from './gpus.ts'
import { type Column, plain, properties, table } from './table.ts'
import { ago, localTime } from './time.ts'
import { formatDatasetMount } from '../../contract/kinds/dataset.ts'
import type { Replication } from '../../contract/cluster/data.ts'
import { replicationText } from './replication.ts'
import { categoryLabel, formatAmount } from '../../contract/cluster/data.ts'
import { unsavedIn, unsavedSummary } from './unsaved.ts'
import { message, render } from '../../contract/messages/cluster.ts'
import { nodeState } from '../../contract/cluster/node-state.ts'
import { riskTexts, summaryRows } from './cluster-summary.ts'
import { commandText } from '../../contract/workload/command-text.ts'

/** Returns a warning about OOM kills that the experiment's own reason does not mention. */
function oomWarning({ tasks }: Experiment): string | undefined {
  const killed = tasks.filter(({ oom_killed, reason }) => oom_killed && reason?.code !== 'oom_killed')
  if (!killed.length) return undefined
  const names =
    killed.slice(0, 3).map(taskName).join(', ') + (killed.length > 3 ? ` and ${killed.length - 3} more` : '')
  return `A process of ${names} was killed: out of memory (OOM). The results may be incomplete. Request more memory with --memory.`
}

/** Returns a warning if an experiment will soon reach its time limit. */
const limitWarning = ({ id, time_limit_at }: Experiment): string | undefined =>
  time_limit_at &&
  `The time limit is reached at ${localTime(time_limit_at)}. For more time, run \`submarine experiment extend ${id} DURATION\`.`

const reasonOf = (object: { reason: { code: string; message: string } | null }): string =>
  object.reason ? plain(`${object.reason.message} (${object.reason.code})`) : '-'

/** Returns the node's name. An unreachable node is marked, because the task's state may be stale. */
const nodeOf = (task: Task): string | null =>
  task.cluster && task.node
    ? `${task.cluster} (via ${task.node_name})`
    : task.node_unreachable_since === null
      ? task.node_name
      : `${task.node_name} (unreachable)`

export const confirmDownHint = (node: string): string =>
  `Its tasks are on hold until it responds, unless their loss policy lets them move and another node has capacity. If you are sure that the node is powered off, run: submarine node confirm-down ${plain(node)}`

/** Returns a warning for each unreachable node that has tasks of the experiment. */
export function unreachableWarnings(terminal: Terminal, { tasks }: Experiment): string {
  const since = new Map(tasks.map((t) => [t.node_name, t.node_unreachable_since]))
  return [...since]
    .filter(([, from]) => from !== null)
    .map(
      ([name, from]) =>
        `${terminal.paint('yellow', 'warning:')} Node ${plain(name ?? '-')} has been unreachable since ${from}.\n${confirmDownHint(name ?? 'NAME')}\n`,
    )
    .join('')
}

export const resourcesText = (r: Resources): string =>
  `cpu=${r.cpu} memory=${formatBytes(r.memory)}${r.gpu ? ` gpu=${r.gpu}` : ''}`

/** Lists the images, with the digest resolved at submission for those that the cluster stores. */
function imagesOf({ roles }: Experiment['spec']): string {
  const texts = Object.values(roles).flatMap(({ image, image_digest: digest }) =>
    image === undefined ? [] : [image + (digest === undefined ? '' : ` (${digest.slice(0, 19)})`)],
  )
  return plain([...new Set(texts)].join(', ')) || 'node default'
}

/** Returns the scheduling rows: always the queue and the priority, and the others if they are set. */
function schedulingOf({ spec, quota_team }: Experiment): [string, string][] {
  const { team, queue = 'default', priority, timeout_seconds, retries, restart, array, loss_policy } = spec
  const rows: [string, string][] = [
    ['queue', queue + (team === undefined ? '' : ` (team ${team})`)],
    ['priority', priority ?? 'queue default'],
  ]
  if (quota_team && team === undefined) rows.push(['quota', `team ${plain(quota_team)} (not shared with it)`])
  if (spec.cluster) rows.push(['compute cluster', spec.cluster])
  if (timeout_seconds !== undefined) rows.push(['timeout', formatDuration(timeout_seconds)])
  if (retries)
    rows.push(['retries', `${retries.limit} (initial backoff ${formatDuration(retries.backoff_seconds)})`])
  if (restart) rows.push(['restart policy', restart])
  if (array) rows.push(['array', arrayText(array)])
  if (loss_policy) rows.push(['loss policy', lossText(loss_policy)])
  return rows
}

function arrayText({ indices, limit }: NonNullable<Experiment['spec']['array']>): string {
  const first = indices[0] ?? 0
  const last = indices.at(-1) ?? 0
  const isRun = last - first === indices.length - 1
  const shown = isRun
    ? `${first}-${last}`
    : `${indices.slice(0, 8).join(',')}${indices.length > 8 ? ',…' : ''}`
  return `${counted(indices.length, 'task')} (${shown})${limit === undefined ? '' : `, at most ${limit} at a time`}`
}

const lossText = (policy: NonNullable<Experiment['spec']['loss_policy']>): string =>
  policy.kind === 'lease' ? `lease of ${formatDuration(policy.seconds)}` : policy.kind

function shareOf({ spec }: Experiment, { role }: Task): string {
  const share = spec.roles[role]?.gpu?.share
  return share === undefined ? '' : ` (GPU share: ${formatBytes(share)})`
}

function savingRows(e: Experiment): [string, string][] {
  const rows: [string, string][] = e.transfer ? [['progress', progressOf(e)]] : []
  const copy = lastSafeCopy(e.tasks)
  if (copy !== undefined) rows.push(['safe copy', copy ? `${ago(copy)} ago` : 'none yet'])
  return rows
}

/** Returns all warnings about an experiment, as sentences. */
export function warningsOf(e: Experiment): string[] {
  const stored = (e.warnings ?? []).map((warning) => warning.message)
  const idle = e.idle
    ? render(message('gpu_use.idle', { ...e.idle, since: localTime(e.idle.since) }))
    : undefined
  return [oomWarning(e), limitWarning(e), idle, ...stored].filter((text) => text !== undefined)
}

export function experimentDetails(terminal: Terminal, e: Experiment): string {
  const head = properties([
    ['id', e.id],
    ['name', e.name],
    ['owner', plain(e.owner)],
    [
      'state',
      (e.suspended ? terminal.paint('yellow', 'Suspended') : terminal.paint(stateStyle[e.state], e.state)) +
        (e.saving ? ' (saving)' : '') +
        (e.stop_requested && !isFinal(e.state) ? ' (stop requested)' : ''),
    ],
    ['reason', reasonOf(e)],
    ...savingRows(e),
    ...warningsOf(e).map((text): [string, string] => ['warning', terminal.paint('yellow', plain(text))]),
    ...(unsavedIn(e).length
      ? [['unsaved', terminal.paint('yellow', unsavedSummary(unsavedIn(e)))] as const]
      : []),
    ['created', e.created_at],
    ['started', e.started_at ?? '-'],
    ['finished', e.finished_at ?? '-'],
    e.tasks.length ? ['image', imagesOf(e.spec)] : ['type', e.spec.type],
    ...commandRows(e.spec),
    ...(e.spec.rerun ? [['rerun of', e.spec.rerun] as [string, string]] : []),
    ...(e.parent ? [['parent', e.parent] as [string, string]] : []),
    ...Object.values(e.spec.roles).flatMap(({ kernels = [] }) =>
      kernels.map(({ name, build, inactive, files, notes = [] }): [string, string] => [
        'packages',
        plain(
          [
            files?.join(', ') ?? name,
            `(${build ?? (inactive ? 'not installed' : 'in the image')})`,
            ...notes,
          ].join(' '),
        ),
      ]),
    ),
    ...Object.values(e.spec.roles).flatMap(({ image_build }): [string, string][] =>
      image_build ? [['apt build', image_build]] : [],
    ),
    ...dataRows(e.spec),
    ...(e.spec.models ?? []).map((mount): [string, string] => ['model', plain(formatModelMount(mount))]),
    ...(e.model_notes ?? []).map(({ message }): [string, string] => ['hub', plain(message)]),
    ...schedulingOf(e),
    ...(e.spec.after ? [['after', e.spec.after.join(', ')] as const] : []),
    ['description', plain(e.description) || '-'],
    ['tags', plain(tagsOf(e).join(', ')) || '-'],
    ...(e.pinned ? [['pinned', 'yes'] as const] : []),
    ...(e.expired ? [['expired', Object.keys(e.expired).join(', ')] as const] : []),
  ])
  if (!e.tasks.length) return head
  const columns: Column<Task>[] = [
    { title: 'TASK', cell: taskName },
    { title: 'STATE', cell: (t) => stateOf(terminal, t) },
    { title: 'ATTEMPT', cell: (t) => String(t.attempt) },
    { title: 'NODE', cell: (t) => nodeOf(t) ?? '-' },
    { title: 'RUNTIME', cell: runtimeOf },
    { title: 'RESOURCES', cell: (t) => resourcesText(t.resources) + shareOf(e, t) },
    { title: 'EXIT', cell: (t) => String(t.exit_code ?? '-') },
    { title: 'REASON', cell: (t) => progressOf(t) || reasonOf(t) },
  ]
  return `${head}\n${table(columns, e.tasks)}${earlierTable(e)}${unreachableWarnings(terminal, e)}`
}

/** Lists the previous attempts and why they ended, newest last. */
function earlierTable({ tasks }: Experiment): string {
  const all = earlierAttempts(tasks)
  if (!all.length) return ''
  const shown = table<EarlierAttempt>(
    [
      { title: 'TASK', cell: (one) => taskName(one.task) },
      { title: 'ATTEMPT', cell: (one) => String(one.attempt) },
      { title: 'NODE', cell: (one) => one.task.cluster ?? one.node_name ?? one.node ?? '-' },
      { title: 'ENDED', cell: (one) => one.finished_at },
      { title: 'EXIT', cell: (one) => String(one.exit_code ?? '-') },
      { title: 'REASON', cell: reasonOf },
    ],
    all.slice(-mostEarlier),
  )
  const part =
    all.length > mostEarlier ? ` (last ${mostEarlier} of ${all.length}; use -o json to see all)` : ''
  return `\nPrevious attempts${part}:\n${shown}`
}

const percent = (value: number | undefined) => (value === undefined ? '-' : `${Math.round(value)}%`)

/** Returns the suffix of a node's state that shows a cordon or a drain. */
function cordonSuffix({ cordon, tasks }: Node): string {
  if (!cordon) return ''
  if (!cordon.drain) return ', cordoned'
  return tasks ? ', draining' : ', drained'
}

const roleText = ({ role, tie_breaker }: Pick<Node, 'role' | 'tie_breaker'>) =>
  tie_breaker ? `${role}, tie-breaker` : role

/** Formats `node list`. `reservations` are the current and future reservations. */
export function nodeTable(
  terminal: Terminal,
  nodes: readonly Node[],
  reservations: readonly Reservation[],
): string {
  const columns: Column<Node>[] = [
    { title: 'NAME', cell: (n) => n.name },
    { title: 'ID', cell: (n) => n.id },
    {
      title: 'STATE',
      cell: (n) => terminal.paint(nodeState(n) === 'ready' ? 'green' : 'red', nodeState(n)) + cordonSuffix(n),
    },
    { title: 'ROLE', cell: roleText },
    { title: 'ADDRESS', cell: (n) => plain(n.address) },
    { title: 'CPU', cell: (n) => `${n.allocated.cpu}/${n.allocatable?.cpu ?? '-'}` },
    {
      title: 'MEMORY',
      cell: (n) =>
        `${formatBytes(n.allocated.memory)}/${n.allocatable ? formatBytes(n.allocatable.memory) : '-'}`,
    },
    { title: 'GPU', cell: (n) => `${n.allocated.gpu}/${n.allocatable?.gpu ?? '-'}` },
    { title: 'TASKS', cell: (n) => String(n.tasks) },
    { title: 'LOAD', cell: (n) => percent(n.usage?.cpu_percent) },
    { title: 'RUNTIMES', cell: (n) => n.inventory?.runtimes.join(',') ?? '-' },
  ]
  return table(columns, nodes) + gpuUseTable(nodes, reservations) + reservationTable(nodes, reservations)
}

function reservationTable(nodes: readonly Node[], reservations: readonly Reservation[]): string {
  const namesOf = (one: Reservation) =>
    nodes.filter(({ id }) => one.nodes.includes(id)).map(({ name }) => name)
  const columns: Column<Reservation>[] = [
    { title: 'NODES', cell: (one) => namesOf(one).join(',') },
    { title: 'RESERVATION', cell: reservationText },
  ]
  return reservations.length ? `\n${table(columns, reservations)}` : ''
}

function cordonText({ by, at, reason, drain }: NonNullable<Node['cordon']>): string {
  const why = `by ${by} at ${at}${reason && `: ${reason}`}`
  if (!drain) return `no, cordoned ${why}`
  const then = drain.reboot ? ', then reboot' : drain.power_off ? ', then power off' : ''
  return `no, draining (deadline ${drain.deadline}${then}), cordoned ${why}`
}

const gpuSummary = ({ inventory, allocatable }: Node): string => {
  const gpus = inventory?.gpus.filter((gpu) => !gpu.mig_mode) ?? []
  if (!gpus.length) return 'none'
  const driver = gpus.find((gpu) => gpu.driver)
  const cuda = driver?.cuda ? `, CUDA ${driver.cuda}` : ''
  const capabilities = [...new Set(gpus.flatMap((gpu) => gpu.compute_capability ?? []))].join(', ')
  return plain(
    `${gpus.length} (${allocatable?.gpu ?? 0} allocatable)${driver?.driver ? `; driver ${driver.driver}${cuda}` : ''}${capabilities && `; compute capability ${capabilities}`}`,
  )
}

function reservationText({ name, gpus, holders, starts_at, ends_at }: Reservation): string {
  const what = gpus === null ? 'whole node' : counted(gpus, 'GPU')
  return plain(
    `${what} for ${holders.join(', ')} from ${localTime(starts_at)} to ${localTime(ends_at)} (${name})`,
  )
}

/** Formats a node for `node get`. `reservations` are its current and future reservations. */
export function nodeDetails(terminal: Terminal, n: Node, reservations: readonly Reservation[]): string {
  const i = n.inventory
  const disk = n.usage && `${formatBytes(n.usage.disk_free)} free of ${formatBytes(n.usage.disk_total)}`
  const head = properties([
    ['name', n.name],
    ['id', n.id],
    ['address', plain(n.address)],
    ['role', roleText(n)],
    [
      'state',
      nodeState(n) +
        (n.unreachable_since === null ? '' : ` since ${n.unreachable_since}`) +
        // A new leader measures `silent_ms` only from its election.
        (n.silent_ms === null || n.unreachable_since !== null
          ? ''
          : ` (last heartbeat ${n.silent_ms < 1000 ? `${n.silent_ms} ms` : formatDuration(n.silent_ms / 1000)} ago)`),
    ],
    [
      'schedulable',
      n.cordon
        ? plain(cordonText(n.cordon))
        : n.unhealthy_since
          ? `no, unhealthy since ${n.unhealthy_since}`
          : n.tie_breaker
            ? 'no'
            : 'yes',
    ],
    ...reservations.map((one): [string, string] => ['reservation', reservationText(one)]),
    [
      'labels',
      plain(
        Object.entries(n.labels ?? {})
          .map(([key, value]) => `${key}=${value}`)
          .join(', '),
      ) || '-',
    ],
    ['joined', n.joined_at],
    ['replicated state', n.state_differs ? plain(`DIVERGED: ${n.state_differs}`) : 'consistent'],
    ['host', i ? plain(`${i.hostname}, ${i.os}, ${i.kernel}, ${i.arch}`) : '-'],
    ['cpu', i ? plain(`${i.cpu.cores} × ${i.cpu.model}`) : '-'],
    ['memory', i ? formatBytes(i.memory) : '-'],
    ['disk', (disk ?? '-') + (n.usage?.disk_low ? ' DISK LOW' : '')],
    ['gpus', gpuSummary(n)],
    ...(n.suspension ? [['suspension', plain(n.suspension.message)] as [string, string]] : []),
    ['docker', i?.docker ? `${i.docker.version} (API ${i.docker.api})` : 'none'],
    ['runtimes', i?.runtimes.join(', ') ?? '-'],
    ['allocatable', n.allocatable ? resourcesText(n.allocatable) : '-'],
    ['allocated', `${resourcesText(n.allocated)} by ${counted(n.tasks, 'task')}`],
  ])
  const gaps = (n.network_gaps ?? []).map((gap) => `${terminal.paint('yellow', 'warning:')} ${plain(gap)}\n`)
  return head + nodeGpus(terminal, n) + gaps.join('')
}

export function clusterDetails(
  terminal: Terminal,
  c: Cluster,
  replication: Replication | null,
  stored?: number,
): string {
  const data = replicationText(replication)
  const leader = c.members.find((m) => m.leader)
  const head = properties([
    ['cluster', `${plain(c.name)} (${c.id})`],
    ...(c.summary ? summaryRows(c.summary, stored) : []),
    ['leader', leader?.name ?? terminal.paint('red', 'none')],
    ['term', String(c.term)],
    ['log applied', `${c.applied_index} of ${c.commit_index}`],
    ['voters', `${c.voters} (tolerates ${counted(c.may_fail, 'node failure')})`],
    ['data', replication?.state === 'replicated' ? data : terminal.paint('red', data)],
  ])
  const members = table<Cluster['members'][number]>(
    [
      { title: 'MEMBER', cell: (m) => String(m.member) },
      { title: 'NODE', cell: (m) => plain(m.name) },
      { title: 'ADDRESS', cell: (m) => plain(m.address) },
      { title: 'ROLE', cell: (m) => roleText(m) + (m.leader ? ' (leader)' : '') },
      {
        title: 'REACHABLE',
        cell: (m) => (m.reachable === null ? 'unknown' : m.reachable ? 'yes' : terminal.paint('red', 'no')),
      },
    ],
    c.members,
  )
  const warnings = [...c.warnings, ...(c.summary ? riskTexts(c.summary) : [])]
    .map((w) => `${terminal.paint('yellow', 'warning:')} ${plain(w)}\n`)
    .join('')
  const lost = replication?.unavailable_examples.map(
    ({ category, id }) => `unavailable: ${plain(id)} (${categoryLabel(category)})\n`,
  )
  const onlyCopies = c.members.flatMap(({ node, name, reachable }) => {
    const only = replication?.nodes.find(({ id }) => id === node)?.only_replica
    return only?.items && reachable !== false && c.members.length > 1
      ? `Only ${name} has a reachable replica of ${formatAmount(only)}.`
      : []
  })
  const costs = [...(c.failure_costs ?? []), ...onlyCopies].map((cost) => `${plain(cost)}\n`).join('')
  return `${head}\n${members}${costs && `\n${costs}`}${warnings}${lost?.join('') ?? ''}`
}

/** Formats an event as one line. The reason is appended unless the message already contains it. */
export function eventLine(e: Event): string {
  const { reason } = e
  const why = reason
    ? e.message.includes(reason.message)
      ? reason.code
      : `${reason.code}: ${reason.message}`
    : ''
  const text = `${e.subject.kind}/${e.subject.id}  ${e.message}${why && ` (${why})`}`
  return `${e.at}  ${e.code.padEnd(25)}  ${plain(text)}\n`
}

function commandRows({ roles }: Experiment['spec']): [string, string][] {
  const texts = Object.entries(roles)
    .filter(([, { command }]) => command.length)
    .map(([role, { command }]) => ({ role, text: commandText(command).replaceAll('\n', ' ↵ ') }))
  const isCommon = texts.every(({ text }) => text === texts[0]?.text)
  return (isCommon ? texts.slice(0, 1) : texts).map(({ role, text }) => [
    'command',
    plain((isCommon ? '' : `${role}: `) + (text.length > 1000 ? `${text.slice(0, 1000)}…` : text)),
  ])
}

function dataRows({
  code,
  datasets = [],
  storages = [],
  localize_artifacts = [],
  query,
}: Experiment['spec']): [string, string][] {
  const rows = [
    ...(code?.url
      ? [['code', `${code.url} (${code.git ? `commit ${code.git.commit}` : `SHA-256 ${code.sha256}`})`]]
      : []),
    ...(code?.git && !code.url
      ? [['commit', code.git.commit + (code.git.dirty ? ' (with uncommitted changes)' : '')]]
      : []),
    ...(query ? [['query', query.slice(0, 500).replace(/\s+/g, ' ')]] : []),
    ...datasets.map((mount) => ['dataset', formatDatasetMount(mount)]),
    ...storages.map(({ storage }) => ['storage', storage]),
    ...localize_artifacts.map(({ url, target }) => ['download', `${url} at ${target}`]),
  ]
  return rows.map(([label = '', text = '']) => [label, plain(text)])
}
