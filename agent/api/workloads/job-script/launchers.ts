// Decides whether a launcher's options join the tasks of a PyTorch job into one group, and corrects them if not.

/** An option of a launcher. `name` has underscores and no leading dashes, and `text` is as the user wrote it. */
export interface LauncherOption {
  readonly name: string
  readonly value: string
  readonly text: string
}

export interface Gang {
  readonly nodes: number
  /** The GPUs per task. */
  readonly gpus: number
  /** Whether the command is that of one task only, which may then have a fixed rank. */
  readonly isOwnCommand: boolean
}

export interface Correction {
  /** The fault, as a field error. */
  readonly fault: string
  /** The options that replace the given ones, as shell text. */
  readonly options: readonly string[]
}

export interface Launcher {
  /** Matches the program without its directory, or `-m MODULE`. */
  readonly program: RegExp
  /** Matches the names of the options that take no value. */
  readonly flags: RegExp
  /** Returns undefined if the options form one group. */
  readonly correct: (options: readonly LauncherOption[], gang: Gang) => Correction | undefined
}

const isComputed = (value = '') => /[$`]/.test(value)
const valueOf = (options: readonly LauncherOption[], name: string) =>
  options.findLast((option) => option.name === name)?.value
const textsWithout = (options: readonly LauncherOption[], names: RegExp) =>
  options.filter(({ name }) => !names.test(name)).map(({ text }) => text)
const isOwnRank = (value: string | undefined, { isOwnCommand }: Gang) =>
  isComputed(value) || (isOwnCommand && value !== undefined)
const isLoopback = (value = '') => /^(localhost|127\.)/.test(value)

function coversNodes(value: string | undefined, { nodes }: Gang): boolean {
  const [min = NaN, max = min] = value?.split(':').map(Number) ?? []
  return isComputed(value) || (min <= nodes && nodes <= max)
}

/** The PET_ variables are torchrun's defaults (https://pytorch.org/docs/stable/elastic/run.html). */
const torchrun: Launcher = {
  program: /^(torchrun|-m torch\.distributed\.(run|launch))$/,
  flags: /^(standalone|m|module|no_python|run_path|use_env)$/,
  correct(options, gang) {
    // A dynamic rendezvous assigns the ranks itself.
    const isStatic = (valueOf(options, 'rdzv_backend') ?? 'static') === 'static'
    const wrong = options.find(
      ({ name, value }) =>
        name === 'standalone' ||
        (name === 'nnodes' && !coversNodes(value, gang)) ||
        (name === 'node_rank' && isStatic && !isOwnRank(value, gang)) ||
        (/^(master_addr|rdzv_endpoint)$/.test(name) && isLoopback(value)),
    )
    return (
      wrong && {
        fault: `with ${wrong.text}, torchrun would not form one group of ${gang.nodes} nodes`,
        options: textsWithout(options, /^(standalone|nnodes|node_rank|master_\w+|rdzv_\w+)$/),
      }
    )
  },
}

/** https://www.deepspeed.ai/getting-started/#launching-without-passwordless-ssh, since DeepSpeed 0.14.5. */
const deepspeed: Launcher = {
  program: /^(deepspeed|deepspeed\.pt|ds|-m deepspeed\.launcher\.runner)$/,
  flags: /^(module|no_\w+|force_multi|save_pid|elastic_training|bind_cores_to_rank|q|quiet)$/,
  correct(options, gang) {
    const has = (name: string) => valueOf(options, name) !== undefined
    const hasPeers =
      (has('hostfile') || has('H')) && has('master_addr') && !isLoopback(valueOf(options, 'master_addr'))
    const usesAll = !has('num_nodes') || coversNodes(valueOf(options, 'num_nodes'), gang)
    if (has('no_ssh') && hasPeers && usesAll && isOwnRank(valueOf(options, 'node_rank'), gang))
      return undefined
    return {
      fault: `deepspeed would not form one group of ${gang.nodes} nodes, because it does not read their addresses from the environment`,
      options: [
        '--no_ssh --hostfile $SUBMARINE_HOSTFILE --node_rank $NODE_RANK',
        '--master_addr $MASTER_ADDR --master_port $MASTER_PORT',
        ...textsWithout(
          options,
          /^(H|hostfile|i|include|e|exclude|num_nodes|node_rank|master_\w+|no_ssh\w*|launcher\w*)$/,
        ),
      ],
    }
  },
}

const accelerateTopology = /^(num_machines|num_processes|machine_rank|main_process_\w+|rdzv_backend)$/

/** https://huggingface.co/docs/accelerate/package_reference/cli#accelerate-launch */
const accelerate: Launcher = {
  program: /^(accelerate launch|accelerate-launch|-m accelerate\.commands\.(launch|accelerate_cli launch))$/,
  flags: /^(cpu|multi_gpu|tpu|use_\w+|m|module|no_python|same_network|debug|q|quiet|enable_cpu_affinity)$/,
  correct(options, gang) {
    const { nodes, gpus } = gang
    const has = (name: string) => valueOf(options, name) !== undefined
    // Without a GPU, Accelerate joins a group only if it is told to use the CPU.
    const lacksCpu = !gpus && !['cpu', 'multi_gpu', 'use_deepspeed', 'use_fsdp'].some(has)
    // A configuration file may choose DeepSpeed too, whose default is to log in to the other nodes.
    const mayUseSsh = has('use_deepspeed') || has('config_file')
    const namesGroup =
      coversNodes(valueOf(options, 'num_machines'), gang) &&
      isOwnRank(valueOf(options, 'machine_rank'), gang) &&
      ['num_processes', 'main_process_ip', 'main_process_port'].every(has) &&
      !isLoopback(valueOf(options, 'main_process_ip')) &&
      (!has('use_deepspeed') || valueOf(options, 'deepspeed_multinode_launcher') === 'standard')
    // A single process inherits RANK and WORLD_SIZE from its task.
    const inheritsGroup =
      gpus <= 1 &&
      !options.some(({ name }) => accelerateTopology.test(name) || /^(config_file|multi_gpu|use_)/.test(name))
    if (!lacksCpu && (namesGroup || inheritsGroup)) return undefined
    const others = options.filter(({ name }) => name !== 'deepspeed_multinode_launcher')
    return {
      fault: `accelerate launch would not form one group of ${nodes} nodes with these options`,
      options: [
        `--num_machines ${nodes} --num_processes ${nodes * Math.max(1, gpus)} --machine_rank $NODE_RANK`,
        '--main_process_ip $MASTER_ADDR --main_process_port $MASTER_PORT',
        ...(mayUseSsh ? ['--deepspeed_multinode_launcher standard'] : []),
        ...(lacksCpu ? ['--cpu'] : []),
        ...textsWithout(others, accelerateTopology),
      ],
    }
  },
}

export const launchers: readonly Launcher[] = [torchrun, deepspeed, accelerate]
