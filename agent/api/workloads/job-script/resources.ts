// Converts the request of a script to the resources of one task, which stands for one of Slurm's nodes.
import { Resources, type RoleSpec, type WorkloadSpec } from '../../../../contract/index.ts'
import { parseCount, parseGpus, parseMemory } from '../../../../contract/job-script/directives.ts'
import { bytesText } from '../../../../contract/workload/spec-to-input.ts'
import type { State } from '../../../state/state.ts'
import { suitableNodes } from '../default-resources.ts'
import type { ScriptOptions } from './options.ts'

interface Request {
  readonly state: State
  readonly spec: WorkloadSpec
  readonly options: ScriptOptions
  /** Whether the submission has a number of GPUs, which may be 0. */
  readonly hasGpuCount: boolean
}

const valid = (kind: keyof Resources, amount: number) => Resources.shape[kind].safeParse(amount).data

/** Fills in the resources that a role leaves open. `tasks` is the number of Slurm's tasks per node. Throws ProblemError `invalid_spec`. */
export function withResources(request: Request, given: RoleSpec): { role: RoleSpec; tasks: number } {
  const { options } = request
  const nodes = nodesOf(request, given)
  const line = options.last('ntasks-per-node') ?? options.last('ntasks', 'ntasks-per-gpu')
  const count = parseCount(line?.value ?? '')
  const perNode = Math.ceil((count ?? 1) / (line?.option === 'ntasks' ? nodes : 1))
  const role = withGpus(request, given, nodes, perNode)
  const tasks = perNode * (line?.option === 'ntasks-per-gpu' ? role.resources.gpu || 1 : 1)
  const cpu = cpusOf(request, role, tasks)
  const memory = memoryOf(request, role, cpu ?? tasks)
  if (count) options.record(line, tasks > 1 ? 'tasks' : null)
  const chosen = { ...(cpu && { cpu }), ...(memory && { memory }) }
  const defaulted = role.defaulted?.filter((kind) => !(kind in chosen)) ?? []
  return { role: { ...role, resources: { ...role.resources, ...chosen }, defaulted }, tasks }
}

/** Slurm runs the script on the first node only, and `--nodes` runs it on each. The user has to choose that. */
function nodesOf({ options, spec }: Request, { replicas }: RoleSpec): number {
  const countOf = (option: string) => parseCount(options.last(option)?.value.split('-')[0] ?? '') ?? NaN
  const implied = Math.ceil(countOf('ntasks') / countOf('ntasks-per-node'))
  const line = options.last('nodes') ?? options.last('ntasks')
  const nodes = countOf('nodes') || implied
  if (!line || !nodes) return 1
  if (nodes > 1 && replicas === 1 && spec.type === 'script')
    throw options.refusal(
      line,
      `the script asks for ${nodes} nodes, but this cluster has no srun to start programs on them`,
      `Add --nodes ${nodes} to run the whole script on each node, with torchrun in place of srun. For one node, add --nodes 1.`,
    )
  options.record(line, nodes === replicas ? null : 'overridden')
  return nodes
}

function withGpus(
  { state, options, hasGpuCount }: Request,
  role: RoleSpec,
  nodes: number,
  tasks: number,
): RoleSpec {
  const line = options.last('gres', 'gpus', 'gpus-per-node', 'gpus-per-task')
  if (!line) return role
  const { count = NaN, type } =
    parseGpus(line.option === 'gres' ? line.value.replace(/^.*?gpu:?/, '') || '1' : line.value) ?? {}
  const perNode =
    line.option === 'gpus' ? Math.ceil(count / nodes) : count * (line.option === 'gpus-per-task' ? tasks : 1)
  const gpu =
    options.choose(line, {
      option: '--gpu',
      given: hasGpuCount || (role.gpu && count === 0) ? role.resources.gpu : undefined,
      expected: 'at most 64 GPUs of one type',
      read: () => valid('gpu', perNode),
    }) ?? 0
  const counted = { ...role, resources: { ...role.resources, gpu } }
  if (!type || !gpu) return counted
  const models = [
    ...new Set(
      [...state.nodes.values()].flatMap(({ inventory }) => inventory?.gpus.map(({ model }) => model) ?? []),
    ),
  ]
  const mig = /\dg\.\d+gb$/.exec(type)?.[0]
  const model = mig ? undefined : modelOf(type, models)
  if (hasGpuCount || role.gpu) {
    if (!(mig ?? model) || (mig ?? model) !== (role.gpu?.mig ?? role.gpu?.model))
      options.record(line, 'overridden')
    return counted
  }
  if (!mig && !model)
    throw options.refusal(
      line,
      `no node has this type of GPU (available: ${models.join(', ') || 'none'})`,
      `Add --gpu ${gpu} to use any model, or choose one with --gpu-model.`,
    )
  options.record(line, 'taken', `--gpu ${gpu} ${mig ? `--gpu-mig ${mig}` : `--gpu-model "${model}"`}`)
  return { ...counted, gpu: mig ? { mig } : { model } }
}

/** Each site names its types. Returns "RTX 3090" for `rtx3090`, and "A100-SXM4-80GB" for `a100_80gb`. */
function modelOf(type: string, models: readonly string[]): string | undefined {
  const words = type.match(/[a-z\d]+/gi) ?? []
  const parts = words.map((word) => word.match(/\d+|\D+/g)?.join('[ -]?'))
  const pattern = new RegExp(`\\b${parts.join('\\b.*\\b')}(?!\\d)`, 'i')
  return models.map((model) => pattern.exec(model)?.[0]).find(Boolean)
}

function cpusOf({ options }: Request, { resources, defaulted }: RoleSpec, tasks: number): number | undefined {
  const line =
    options.last('cpus-per-task', ...(resources.gpu ? ['cpus-per-gpu'] : [])) ?? options.last('mincpus')
  const factor = line?.option === 'cpus-per-gpu' ? resources.gpu : line?.option === 'mincpus' ? 1 : tasks
  const cpu = options.choose(line, {
    option: '--cpu',
    given: defaulted?.includes('cpu') ? undefined : resources.cpu,
    expected: '1 to 4096 CPUs',
    read: (value) => valid('cpu', (parseCount(value) ?? NaN) * factor),
  })
  // Memory per CPU needs a known number of CPUs.
  return cpu ?? (tasks > 1 || options.last('mem-per-cpu') ? Math.min(tasks, 4096) : undefined)
}

function memoryOf({ state, spec, options }: Request, role: RoleSpec, cpu: number): number | undefined {
  const { gpu, memory } = role.resources
  const line = options.last('mem', 'mem-per-cpu', ...(gpu ? ['mem-per-gpu'] : []))
  const factor = line?.option === 'mem-per-cpu' ? cpu : line?.option === 'mem-per-gpu' ? gpu : 1
  // Zero means all memory of the node. If no node suits, a later check says why.
  const wholeNode = () => {
    const sizes = suitableNodes(state, spec, role).flatMap(({ allocatable: all }) =>
      all?.memory && all.cpu >= cpu ? all.memory : [],
    )
    return sizes.length ? Math.floor(Math.min(...sizes) / 1024 ** 2) * 1024 ** 2 : memory
  }
  return options.choose(line, {
    option: '--memory',
    given: role.defaulted?.includes('memory') ? undefined : memory,
    expected: 'a size such as 16G or 4000M',
    read: (value) =>
      parseMemory(value) === 0 && !spec.cluster
        ? wholeNode()
        : valid('memory', Math.ceil((parseMemory(value) ?? NaN) * factor)),
    format: bytesText,
  })
}
