// Real frameworks, in scripts that know nothing of the cluster (project/), on hosts with their own engines.
import { cp, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { runCli, startCli } from '../../../cli/testing/run-cli.ts'
import type { Artifact, Experiment, Task } from '../../../contract/index.ts'
import { condaEnvironment } from '../../setup/conda.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { Hosts } from '../training/hosts.ts'

const install = (...packages: string[]) => (needs.engine.skip ? undefined : condaEnvironment(...packages))
const pytorch = install('pytorch-cpu=2.14.1', 'tqdm=4')
const tensorflow = install('tensorflow-cpu=2.19.1', 'boto3')
const openMpi5 = install('openmpi=5.0.11', 'mpi4py', 'numpy')
const openMpi4 = install('openmpi=4.1.6', 'mpi4py', 'numpy')
const prefixes = [pytorch, tensorflow, openMpi5, openMpi4]
const requirements = allOf(needs.engine, outside(prefixes.every(Boolean), 'micromamba and conda-forge'))

describe('distributed experiments', { ...requirements, timeout: 300_000 }, () => {
  let hosts: Hosts
  let project: string

  beforeAll(async () => {
    hosts = await Hosts.start(2, { share: ['4', '6Gi'], loopbackNames: true })
    // Mounting the environments avoids building several 2 GB images.
    const mounts = prefixes.map((prefix) => ({ path: prefix, for: ['*'] }))
    await hosts.cli(['admin', 'policy', 'set', '-'], JSON.stringify({ mounts }))
    project = path.join(hosts.directory, 'project')
    await cp(path.join(import.meta.dirname, 'project'), project, { recursive: true })
  }, 300_000)
  afterAll(() => hosts?.stop())

  /** Returns the arguments of `submarine run` in a conda environment. */
  const args = (name: string, prefix: string | undefined, options: string, command: string) => [
    ...['run', '--name', name, '--cpu', '1', '--memory', '1Gi', '--mount', `${prefix}`],
    ...['--env', `PATH=${prefix}/bin:/usr/bin:/bin`, ...options.split(' '), '--', ...command.split(' ')],
  ]
  async function succeeded(argv: string[]): Promise<string> {
    const { code, stdout, stderr } = await runCli(argv, { env: hosts.env, cwd: project })
    expect(code, stdout + stderr).toBe(0)
    return stdout + stderr
  }
  const experiment = (name: string) => hosts.json<Experiment>('experiment', 'get', name)
  const nodesOf = async (name: string) => (await experiment(name)).tasks.map((task) => task.node_name).sort()

  async function killRank(name: string, rank: number): Promise<Task | undefined> {
    const task = (await experiment(name)).tasks.find((one) => one.rank === rank)
    const { docker } = hosts.machine(task?.node_name ?? '').engine
    // Killing the container would count as the loss of a node.
    const { Processes } = (await docker.getContainer(`sdc-${task?.id}-${task?.attempt}`).top()) as {
      Processes: string[][]
    }
    process.kill(
      Number(Processes.findLast((columns) => columns.join(' ').includes('ddp.py'))?.[1]),
      'SIGKILL',
    )
    return task
  }

  it('each distributed training test host resolves its own hostname to 127.0.1.1', async () => {
    const { docker } = hosts.machine('gpu-2').engine
    const script = 'import socket, sys; sys.exit(socket.gethostbyname(socket.gethostname()) != "127.0.1.1")'
    const container = await docker.createContainer({
      Image: 'submarine-demo:latest',
      Cmd: ['python3', '-c', script],
      HostConfig: { NetworkMode: 'host' },
    })
    await container.start()
    expect(await container.wait()).toMatchObject({ StatusCode: 0 })
  })

  it('runs two distributed jobs on the same hosts at once, one with torchrun and one with only RANK', async () => {
    const outputs = await Promise.all([
      succeeded(args('torchrun', pytorch, '--nodes 2', 'torchrun ddp.py')),
      succeeded(args('plain', pytorch, '--nodes 2', 'python ddp.py')),
    ])
    for (const output of outputs) {
      const losses = [...output.matchAll(/epoch \d loss ([\d.]+)/g)].map(([, loss]) => Number(loss))
      expect(losses).toHaveLength(6)
      expect(output).not.toContain('hostname of the client socket cannot be retrieved')
      expect(losses.at(-1)).toBeLessThan((losses[0] ?? 0) / 100)
      // The ranks start with different weights and data, so only a working all-reduce makes them agree.
      const weights = [...output.matchAll(/rank \d of 2 weights (\S+)/g)].map(([, sum]) => sum)
      expect(weights).toEqual([weights[0], weights[0]])
    }
    const first = await experiment('torchrun')
    const second = await experiment('plain')
    expect(
      `${first.started_at}` < `${second.finished_at}` && `${second.started_at}` < `${first.finished_at}`,
    ).toBe(true)
    for (const name of ['torchrun', 'plain']) expect(await nodesOf(name)).toEqual(['gpu-1', 'gpu-2'])
    const log = await hosts.cli(['experiment', 'logs', 'torchrun', '--rank', '1'])
    expect(log.match(/rank \d of 2/g)).toEqual(['rank 1 of 2'])
  })

  it('resumes every rank from the checkpoint of rank 0 after a rank is killed', async () => {
    const argv = args('resumed', pytorch, '--nodes 2 --retries 1', 'torchrun ddp.py --hold')
    const cli = startCli(argv, { env: hosts.env, cwd: project })
    onTestFinished(() => cli.kill())
    await expect.poll(() => cli.said(), { timeout: 200_000 }).toContain('epoch 3 loss')
    await killRank('resumed', 1)
    const { code, stdout, stderr } = await cli.ended
    expect(code, stdout + stderr).toBe(0)
    expect(stdout.match(/rank \d resumed.*/g)?.sort()).toEqual(
      [0, 1].map((n) => `rank ${n} resumed from epoch 3`),
    )
    for (const { attempt, retried, past } of (await experiment('resumed')).tasks) {
      expect([attempt, retried]).toEqual([2, 1])
      expect(past?.[0]?.reason?.message).toMatch(/^Rank 1 \(worker-1 on gpu-\d\) failed first/)
    }
    const { items } = await hosts.json<{ items: Artifact[] }>('experiment', 'files', 'resumed')
    expect(items.filter((file) => file.path.endsWith('checkpoint.pt'))).toHaveLength(1)
  })

  it('loads equal weights from a model of a sharded checkpoint, after two retries and the purge of its job', async () => {
    const trained = await succeeded(
      args('sharded', pytorch, '--nodes 2 --retries 2', 'torchrun sharded.py train'),
    )
    const [weights] = /step 3 weights \w+/.exec(trained) ?? ['no weights']
    expect(await nodesOf('sharded')).toEqual(['gpu-1', 'gpu-2'])
    const listed = await succeeded(args('list', pytorch, '--input sharded/checkpoints:/in', 'ls /in'))
    expect(listed.match(/step-\d/g)).toEqual(['step-2', 'step-3'])
    await hosts.cli(['model', 'register', 'sharded', '--from', 'sharded/checkpoints/step-3'])
    await hosts.cli(['experiment', 'delete', 'sharded', '--permanent', '--yes', '--force'])
    expect(
      await succeeded(args('load', pytorch, '--model sharded', 'python sharded.py load /models/sharded')),
    ).toContain(weights)
  })

  it('stops a distributed job within seconds of a failure, and names the rank that failed first', async () => {
    const cli = startCli(args('failed', pytorch, '--nodes 2', 'python ddp.py --hold'), {
      env: hosts.env,
      cwd: project,
    })
    onTestFinished(() => cli.kill())
    await expect.poll(() => cli.said(), { timeout: 200_000 }).toContain('epoch 3 loss')
    const killed = await killRank('failed', 1)
    const killedAt = Date.now()
    await cli.ended
    const { state, reason, tasks, finished_at } = await experiment('failed')
    expect([state, ...tasks.map((task) => task.state)]).toEqual(['Failed', 'Stopped', 'Failed'])
    expect(reason?.message).toContain(`Rank 1 (worker-1 on ${killed?.node_name}) failed first`)
    expect(Date.parse(finished_at ?? '') - killedAt).toBeLessThan(10_000)
  })

  it('trains with a TensorFlow parameter server, and stops the server at the end', async () => {
    const spec = {
      name: 'tensorflow',
      type: 'distributed-tf',
      ps: {},
      worker: {},
      placement: 'spread',
      mounts: [tensorflow],
      resources: 'cpu=1, memory=1Gi',
      command: [
        `${tensorflow}/bin/python`,
        '-c',
        await readFile(path.join(project, 'parameter_server.py'), 'utf8'),
      ],
    }
    await writeFile(path.join(hosts.directory, 'tf.json'), JSON.stringify(spec))
    await succeeded(['experiment', 'submit', '-f', path.join(hosts.directory, 'tf.json'), '--wait'])
    expect(await hosts.cli(['experiment', 'logs', 'tensorflow'])).toContain('weight 3.00 on /job:ps/task:0')
    expect((await experiment('tensorflow')).tasks).toMatchObject([
      { role: 'worker', state: 'Succeeded', exit_code: 0 },
      { role: 'ps', state: 'Succeeded', reason: { code: 'completed' } },
    ])
    expect(await nodesOf('tensorflow')).toEqual(['gpu-1', 'gpu-2'])
  })

  it.each([
    ['5', openMpi5],
    ['4', openMpi4],
  ])('runs an all-reduce with Open MPI %s on two hosts without sshd', async (version, prefix) => {
    const output = await succeeded(args(`mpi-${version}`, prefix, '--nodes 3', 'mpirun python allreduce.py'))
    expect(output.match(/rank \d of.*/g)?.sort()).toEqual(
      [0, 1, 2].map((n) => `rank ${n} of 3 on worker-${n}: sum 6`),
    )
    expect(new Set(await nodesOf(`mpi-${version}`)).size).toBe(2)
  })
})
