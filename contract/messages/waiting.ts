// One sentence on why a job waits. Lists use it without loading the cluster's catalog.
import type { Reason } from '../api/reason.ts'
import { counted } from '../grammar/counted.ts'
import { catalog, type Language, type Message, templates } from './catalog.ts'
import { type Args, gpuAmount, gpuAmountZh, type GpuKind, listed, listedZh, lookup } from './format.ts'

type List = readonly string[]
type Resource = 'gpu' | 'memory' | 'cpu' | 'disk'
type Holder = Args<'owner' | 'kind'> & { name: string | null; count: number; isOwn: boolean }

const oneOf = (nodes: List) => (nodes.length > 2 ? `one of ${nodes.length} nodes` : nodes.join(' or '))
const oneOfZh = (nodes: List) => (nodes.length > 2 ? `${nodes.length} 个节点之一` : `${nodes.join(' 或 ')} `)
const kindZh = lookup({ job: '作业', session: '会话', endpoint: '服务端点', build: '构建' })

export const waiting = templates({
  'wait.for': [
    (a: Args<'resource'> & { nodes: List; holders: List; several: boolean }) =>
      `Waiting for ${a.resource} on ${oneOf(a.nodes)}${a.holders.length ? `, which ${listed(a.holders, 3)} ${a.several ? 'are' : 'is'} using` : ''}.`,
    (a) =>
      `正在等待 ${oneOfZh(a.nodes)}上的${a.resource}${a.holders.length ? `，目前由${listedZh(a.holders)}占用` : ''}。`,
  ],
  'wait.gang': [
    ({ tasks }: { tasks: number }) => `${tasks} tasks must start together.`,
    ({ tasks }) => `${tasks} 个任务须同时启动。`,
  ],
  'wait.volume': [
    ({ name, node, holders }: Args<'name' | 'node'> & { holders: List }) =>
      `It must run there, because ${listed(holders, 3)} mounted the volume ${name} on ${node}.`,
    ({ name, node, holders }) =>
      `${listedZh(holders)}已在 ${node} 上挂载存储卷 ${name}，因此只能在该节点运行。`,
  ],
  'wait.gpu': [
    (a: GpuKind & { requested: number; isOnly: boolean }) =>
      gpuAmount(a.requested, a).replace(/^1 (?=GPU)/, a.isOnly ? 'the ' : 'a '),
    (a) => ` ${gpuAmountZh(a.requested, a)}`,
  ],
  'wait.memory': ['memory', '内存'],
  'wait.cpu': ['CPUs', ' CPU'],
  'wait.disk': ['disk space', '磁盘空间'],
  'wait.holder': [
    ({ owner, kind, name, count, isOwn }: Holder) =>
      name
        ? `${isOwn ? 'your' : `${owner}'s`} ${kind} ${name}`
        : `${count > 1 ? counted(count, 'job') : 'a job'} of ${isOwn ? 'yours' : owner}`,
    ({ owner, kind, name, count, isOwn }) =>
      `${isOwn ? '您' : ` ${owner} `}的${name ? `${kindZh(kind)} ${name} ` : ` ${count} 个作业`}`,
  ],
  'wait.unsynced': [
    ({ name }: Args<'name'>) => `It must run there until the volume ${name} is synced.`,
    ({ name }) => `在存储卷 ${name} 同步完成前，只能在该节点运行。`,
  ],
  'wait.place': [
    ({ ahead }: { ahead: number }) =>
      ahead ? `${counted(ahead, 'job')} ${ahead > 1 ? 'are' : 'is'} ahead of you.` : 'You are next.',
    ({ ahead }) => (ahead ? `前面还有 ${ahead} 个作业。` : '下一个就轮到您。'),
  ],
})

const { message, render } = catalog(waiting)

/** Why a job does not fit on a node, as `fit.*` messages. */
export interface NodeCauses {
  readonly name: string
  readonly causes: readonly Message[]
}

const byScarcity: readonly Resource[] = ['gpu', 'memory', 'cpu', 'disk']
const resourceOf = ({ key, args }: Message) => (key === 'fit.gpus' ? 'gpu' : args?.['kind'])
/** A shortage that ends when other work does. With `total`, even the empty node is too small. */
const isTemporary = ({ key, args }: Message) => ['fit.gpus', 'fit.short'].includes(key) && !args?.['total']

/** Returns the scarcest resource and the nodes that lack it, or undefined if no node will fit the job by itself. */
export function scarcityOf<N extends NodeCauses>(all: readonly N[], isOnlyGpu?: (node: N) => boolean) {
  const busy = all.filter(({ causes }) => causes.length && causes.every(isTemporary))
  const lacks = (kind: Resource) =>
    busy.filter(({ causes }) => causes.some((one) => resourceOf(one) === kind))
  // A node with a free GPU needs only the other resource.
  const kind =
    byScarcity.find((one) => lacks(one).length === busy.length) ??
    byScarcity.slice(1).find((one) => lacks(one).length)
  const nodes = kind ? lacks(kind) : []
  if (!kind || !nodes.length) return undefined
  const need = nodes[0]?.causes.find(({ key }) => key === 'fit.gpus')?.args as GpuKind & { requested: number }
  const isOnly = nodes.length === 1 && !!isOnlyGpu?.(nodes[0]!)
  return {
    kind,
    nodes,
    resource: kind === 'gpu' ? message('wait.gpu', { ...need, isOnly }) : message(`wait.${kind}`),
  }
}

/** Returns the cause of a pending reason, without the note that the job is next in line. */
export const causeOf = (text: Message): Message =>
  text.key === 'pending.next_in_line' ? (text.args?.['cause'] as Message) : text

/** Shortens a reason that lists the shortages of each node. Returns undefined for any other reason. */
export function shortReason({ text }: Pick<Reason, 'text'>, language: Language = 'en'): string | undefined {
  const cause = text && causeOf(text)
  if (cause?.key !== 'pending.no_room') return undefined
  const found = scarcityOf(
    ((cause.args?.['nodes'] ?? []) as Message[]).map(({ args }) => args as unknown as NodeCauses),
  )
  if (!found) return undefined
  const nodes = found.nodes.map(({ name }) => name)
  return render(
    message('wait.for', { resource: found.resource, nodes, holders: [], several: false }),
    language,
  )
}
