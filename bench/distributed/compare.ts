import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { runCli } from '../../cli/testing/run-cli.ts'
import { Hosts } from '../../test/interop/training/hosts.ts'
import { condaEnvironment } from '../../test/setup/conda.ts'
import { alternate, type Goals, type Row, row } from '../report.ts'

export const distributedGoals: Goals = { 'all-reduce throughput': { leastRatio: 0.9 } }

function throughputIn(output: string): number {
  const found = /throughput ([\d.]+)/.exec(output)?.[1]
  if (!found) throw new Error(`The program printed no throughput:\n${output}`)
  return Number(found)
}

/** Two CPUs per task, because the program by hand has no CPU limit and Gloo uses several threads. */
async function submitted(hosts: Hosts, prefix: string, rounds: string): Promise<number> {
  const options = [
    '--nodes',
    '2',
    '--cpu',
    '2',
    '--memory',
    '1Gi',
    '--mount',
    prefix,
    '--env',
    'OMP_NUM_THREADS=1',
  ]
  const command = [`${prefix}/bin/torchrun`, 'allreduce.py', rounds]
  const { stdout, stderr } = await runCli(['run', ...options, '--', ...command], {
    env: hosts.env,
    cwd: import.meta.dirname,
  })
  return throughputIn(stdout + stderr)
}

/** Runs torchrun directly on the same two hosts, without a container. */
async function byHand(hosts: Hosts, prefix: string, rounds: string): Promise<number> {
  const machines = hosts.names.map((name) => hosts.machine(name).host)
  const outputs = machines.map(async (host, rank) => {
    const [program = '', ...args] = host.command([
      ...[
        `${prefix}/bin/torchrun`,
        '--nnodes=2',
        `--node-rank=${rank}`,
        `--master-addr=${machines[0]?.address}`,
      ],
      ...[path.join(import.meta.dirname, 'allreduce.py'), rounds],
    ])
    const env = { ...process.env, GLOO_SOCKET_IFNAME: 'eth0', OMP_NUM_THREADS: '1' }
    return (await promisify(execFile)(program, args, { env, timeout: 300_000 })).stdout
  })
  return throughputIn((await Promise.all(outputs)).join(''))
}

/** Measures a Gloo all-reduce between two hosts, which are network namespaces of this machine. */
export async function compareAllReduce({ quick }: { quick: boolean }): Promise<Row[]> {
  const prefix = condaEnvironment('pytorch-cpu=2.14.1', 'tqdm=4')
  if (!prefix) throw new Error('PyTorch could not be installed. This benchmark needs micromamba on the PATH.')
  const hosts = await Hosts.start(2)
  try {
    await hosts.cli(
      ['admin', 'policy', 'set', '-'],
      JSON.stringify({ mounts: [{ path: prefix, for: ['*'] }] }),
    )
    const rounds = quick ? '50' : '400'
    const sides = [submitted, byHand].map((side) => () => side(hosts, prefix, rounds))
    const [ours = [], peer = []] = await alternate(quick ? 1 : 5, sides)
    return [row('all-reduce throughput', 'MB/s', ours, peer)]
  } finally {
    await hosts.stop()
  }
}
