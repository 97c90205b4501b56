// Distributed experiments on a Kubernetes with the real training operator.
import { writeFile } from 'node:fs/promises'
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { nodes, ServingCluster } from '../serving/cluster.ts'
import { commandsOf, slow } from './commands.ts'
import { install, Kubernetes, needsKubernetes } from './kubernetes.ts'
import { TrainingOperator } from './training-operator.ts'

describe("Kubeflow's training operator", { ...needsKubernetes, timeout: 600_000 }, () => {
  let kubernetes: Kubernetes
  let cluster: ServingCluster
  let operator: TrainingOperator
  const { run, experiment, log, kubectl, register, failure, addToCluster, trainWithTorchrun } = commandsOf(
    () => ({ kubernetes, cluster }),
  )
  const two = ['--nodes', '2']
  const check = async () => (await cluster.attempt(['cluster', 'compute', 'check', 'big'])).stdout
  const notes = async (name: string) => (await cluster.attempt(['experiment', 'logs', name])).stderr
  /** Returns the names of the pods that the operator has created for a kind, without the names of their jobs. */
  const podsCreatedFor = async (kind: string) =>
    (await kubectl(`get events --field-selector involvedObject.kind=${kind},reason=SuccessfulCreatePod`))
      .match(/(?<=Created pod: submarine-\w+-)\S+/g)
      ?.sort()
  async function submit(name: string, fields: object): Promise<string> {
    const file = `${cluster.shared}/${name}.json`
    await writeFile(
      file,
      JSON.stringify({ name, cluster: 'big', resources: 'cpu=0.3, memory=128Mi', ...fields }),
    )
    await cluster.cli('experiment', 'submit', '-f', file, '--code', '.', '--wait')
    return log(name)
  }
  /** Starts two ranks that wait for /tmp/go in their first attempt. */
  async function startWaiting(name: string, ...options: string[]): Promise<void> {
    const script = 'echo begun $RANK; until [ -e /tmp/go -o $SUBMARINE_ATTEMPT = 2 ]; do sleep 0.2; done'
    await cluster.cli(...run(name, script, ...two, '--detach', ...options))
    await expect.poll(async () => (await log(name)).match(/begun/g), slow).toHaveLength(2)
  }
  const lastPod = async () => (await kubectl('get pods -o name')).split('\n').at(-1)

  beforeAll(async () => {
    kubernetes = await Kubernetes.start()
    operator = new TrainingOperator(kubernetes)
    cluster = await ServingCluster.start()
    await addToCluster()
    await operator.installDefinitions()
  }, 3_600_000)
  afterEach(async () => {
    const all = async () => (await kubernetes.objects()) + (await kubectl('get pytorchjobs,tfjobs -o name'))
    await expect.poll(all, slow).toBe('')
    await kubectl('delete events --all')
  }, 150_000)
  afterAll(async () => {
    if (process.env['TEST_KUBERNETES']) await operator?.uninstall()
    await kubernetes?.stop()
    await cluster?.stop()
  }, 300_000)

  it('names the missing operator if only its definitions are installed', async () => {
    await register('hasty', '--start-deadline', '15s')
    const outputs = await Promise.all([check(), failure(run('alone', 'true', ...two, '--cluster', 'hasty'))])
    expect(outputs).toEqual([
      expect.stringContaining('No training operator handled a test PyTorchJob'),
      expect.stringMatching(/start deadline.*operator has not created the pod/s),
    ])
  })

  describe('when it is installed', () => {
    beforeAll(() => operator.install(), 600_000)

    it('passes the connection check', async () => {
      expect(await check()).toMatch(/handles PyTorchJob and TFJob.*A test pod reached an agent/s)
    })

    it('trains with torchrun as a PyTorchJob', async () => {
      await trainWithTorchrun('ddp', /pod submarine-[\da-f]+-worker-\d$/gm)
      expect(await podsCreatedFor('PyTorchJob')).toEqual(['worker-0', 'worker-1'])
    })

    it('trains with a TensorFlow parameter server as a TFJob, and stops the server at the end', async () => {
      const command = [`${install('tensorflow-cpu=2.19.1', 'boto3')}/bin/python`, 'parameter_server.py']
      const spec = { type: 'distributed-tf', ps: {}, worker: {}, resources: 'cpu=0.5, memory=1Gi', command }
      expect(await submit('tensorflow', spec)).toContain('weight 3.00 on /job:ps/task:0')
      expect((await experiment('tensorflow')).tasks).toMatchObject([
        { role: 'worker', state: 'Succeeded', exit_code: 0 },
        { role: 'ps', state: 'Succeeded', reason: { code: 'completed' } },
      ])
      expect(await podsCreatedFor('TFJob')).toEqual(['ps-0', 'worker-0'])
    })

    it('runs the chief and the evaluator of a TFJob', async () => {
      const output = await submit('roles', {
        type: 'distributed-tf',
        chief: {},
        evaluator: {},
        command: 'echo $TF_CONFIG',
      })
      expect(output).toMatch(/{"cluster":{"chief":\["10\.244[\d.:]+"]},"task":{"type":"chief","index":0}}/)
      expect(await podsCreatedFor('TFJob')).toEqual(['chief-0', 'evaluator-0'])
    })

    it("gives a master and its workers our variables instead of the operator's", async () => {
      const command = 'echo "$(hostname | cut -d- -f3-): $RANK/$WORLD_SIZE $PET_NPROC_PER_NODE."'
      const output = await submit('master', {
        type: 'distributed-pytorch',
        master: {},
        worker: { replicas: 2 },
        command,
      })
      expect(output.match(/worker-\d: .*/g)?.sort()).toEqual([0, 1, 2].map((n) => `worker-${n}: ${n}/3 1.`))
      expect(await podsCreatedFor('PyTorchJob')).toHaveLength(3)
    })

    it('uses Jobs and says why if the master differs from the workers', async () => {
      const master = { resources: 'cpu=0.2, memory=128Mi' }
      await submit('uneven', { type: 'distributed-pytorch', master, worker: {}, command: 'true' })
      expect(await notes('uneven')).toContain('not as a PyTorchJob. Its master and its workers differ')
    })

    it('uses Jobs and says why with a Role that lacks the operators', () =>
      kubernetes.withoutPermissions(['pytorchjobs', 'networkpolicies'], async () => {
        await cluster.cli(...run('old', 'true', ...two))
        expect(await notes('old')).toMatch(/not as a PyTorchJob.*forbidden.*has no NetworkPolicy/s)
        expect(await check()).toMatch(
          /installed, but not used.*create pytorchjobs.*A test pod reached an agent/s,
        )
      }))

    it('explains a quota that refuses the pods of a PyTorchJob, and deletes the job when it is stopped', async () => {
      await kubectl('create quota none --hard pods=0')
      await cluster.cli(...run('refused', 'true', ...two, '--detach'))
      await expect.poll(() => cluster.cli('experiment', 'get', 'refused'), slow).toContain('exceeded quota')
      await cluster.cli('experiment', 'stop', 'refused')
      await kubectl('delete quota none')
    })

    it('saves the outputs of the other rank of a PyTorchJob after one runs out of memory', async () => {
      const script = `trap "echo saved >/output/last; exit" TERM
        [ $RANK = 0 ] || exec python -c "import time; time.sleep(3); b'x' * 2**30"; sleep 600 & wait`
      expect(await failure(run('greedy', script, ...two))).toMatch(/Rank 1 .*out of memory/i)
      expect(await cluster.cli('experiment', 'files', 'greedy')).toContain('last')
    })

    it('retries all ranks in a new PyTorchJob after a pod is deleted', async () => {
      await startWaiting('evicted', '--retries', '1')
      await kubectl(`delete ${await lastPod()} --wait=false`)
      await expect
        .poll(() => experiment('evicted'), slow)
        .toMatchObject({ state: 'Succeeded', tasks: [{ attempt: 2 }, { attempt: 2 }] })
    })

    it('fails a task whose pod was replaced while it had no supervisor, even if the new pod cannot start', async () => {
      await startWaiting('replaced')
      // Any agent that is left would take over, and could delete the new pod before this test sees it.
      await Promise.all(nodes.map((node) => cluster.hosts.killAgent(node)))
      await kubectl('cordon kube-1')
      onTestFinished(async () => void (await kubectl('uncordon kube-1')))
      // If the operator sees the pod terminate, it fails the job and replaces nothing.
      await operator.stop()
      await kubectl(`delete ${await lastPod()} --force`)
      await operator.start()
      await expect.poll(() => kubectl('get pods'), slow).toContain('Pending')
      for (const node of nodes) cluster.hosts.restartAgent(node)
      await expect
        .poll(() => experiment('replaced'), slow)
        .toMatchObject({ state: 'Failed', tasks: [{ attempt: 1 }, { reason: { code: 'remote_evicted' } }] })
    })

    it('does not start a task in a pod that replaces the one with its files', async () => {
      await kubectl('create quota one --hard pods=1')
      await cluster.cli(...run('once', 'echo begun $RANK', ...two, '--detach'))
      await expect
        .poll(async () => (await experiment('once')).tasks[0]?.reason?.code, slow)
        .toBe('remote_peers')
      await kubectl('delete pods --all --force')
      await kubectl('delete quota one')
      await expect
        .poll(() => experiment('once'), slow)
        .toMatchObject({ state: 'Failed', tasks: [{ attempt: 1, reason: { code: 'remote_evicted' } }, {}] })
      expect(await log('once')).not.toContain('begun 0')
    })

    it('continues a PyTorchJob when its supervisor dies and the operator is down, and starts new work as Jobs', async () => {
      await startWaiting('adopted')
      const supervisor = (await experiment('adopted')).tasks[0]?.node_name ?? ''
      await operator.stop()
      await cluster.hosts.killAgent(supervisor)
      await expect
        .poll(async () => (await experiment('adopted')).tasks[0]?.node_name, slow)
        .toBeOneOf(nodes.filter((node) => node !== supervisor))
      for (const pod of (await kubectl('get pods -o name')).split('\n'))
        await kubectl(`exec ${pod} -- touch /tmp/go`)
      await expect
        .poll(() => experiment('adopted'), slow)
        .toMatchObject({ state: 'Succeeded', tasks: [{ attempt: 1 }, { attempt: 1 }] })
      await cluster.cli(...run('meanwhile', 'true', ...two))
      expect(await notes('meanwhile')).toMatch(/not as a PyTorchJob.*failed calling webhook/)
    })
  })
})
