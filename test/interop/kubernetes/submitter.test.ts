// The submitter alone, with a stand-in for the helper.
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { Job, JobRole, Submitter } from '../../../contract/submitter.ts'
import createSubmitter from '../../../agent/submitters/k8s/index.ts'
import { type Bridge, claimBridge } from '../../docker/lan.ts'
import { Kubernetes, needsKubernetes } from './kubernetes.ts'

const slow = { timeout: 90_000, interval: 1000 }
const files = {
  'helper.mjs': `import fs from 'node:fs'
    if (process.argv[2] === '--probe') throw 'no route'
    console.log(fs.readFileSync(process.argv[3], 'utf8'))
    if (process.env.JOB_COMPLETION_INDEX !== '0') setInterval(() => {}, 1000)`,
  'run.sh':
    'trap exit TERM; id -u; df -m --output=size /dev/shm; [ $JOB_COMPLETION_INDEX = 0 ] && exit 3; sleep 600 & wait',
}
const job = (role: Partial<JobRole>): Job => ({
  name: 'train',
  workload: 'w1',
  user: { name: 'ana', uid: 20001 },
  roles: [
    {
      name: 'worker',
      image: 'node:26-slim',
      cpu: 0.1,
      memory: 200 * 2 ** 20,
      gpus: 0,
      directories: ['/output'],
      tokens: ['first', 'second'],
      ...role,
    },
  ],
})

describe('the Kubernetes submitter', { ...needsKubernetes, timeout: 240_000 }, () => {
  let kubernetes: Kubernetes
  let bridge: Bridge
  let kubeconfig: string
  let submitter: Submitter
  const connect = (settings = {}, owner = 'ours', helperFiles = files) =>
    createSubmitter({
      owner,
      settings: { namespace: 'ml', ...settings },
      credentials: { kubeconfig },
      trustsCredentials: false,
      helper: { files: helperFiles },
    })
  const replicas = async () => (await submitter.observe())[0]?.replicas

  beforeAll(async () => {
    kubernetes = await Kubernetes.start()
    bridge = await claimBridge()
    kubeconfig = await kubernetes.connect(`${bridge.prefix}.1`)
    submitter = connect()
  }, 3_600_000)
  afterEach(async () => {
    for (const name of ['train', 'open']) await submitter.stop(name)
    await expect.poll(() => kubernetes.objects(), slow).toBe('')
    expect(await submitter.observe()).toEqual([])
  }, 120_000)
  afterAll(async () => {
    await kubernetes?.stop()
    await bridge?.remove()
  })

  it.each([
    [{ namespace: 'default' }, 'Missing in namespace default: create jobs'],
    [{ helper_image: 'localhost/missing' }, 'Cannot pull localhost/missing'],
    [{}, 'no route'],
  ])('reports why the Kubernetes connection check fails with the settings %j', async (settings, detail) => {
    expect((await connect(settings).check()).at(-1)).toMatchObject({
      status: 'failed',
      detail: expect.stringContaining(detail),
    })
  })

  it('starts each pod once, and keeps it running when another pod of the job fails', async () => {
    await Promise.all([submitter.submit(job({})), connect().submit(job({}))])
    await kubernetes.sh(
      "kubectl -n ml wait jobs --all --timeout 90s --for 'jsonpath={.status.failedIndexes}=0'",
    )
    const other = connect({}, 'theirs')
    await other.stop('train')
    expect(await other.observe()).toEqual([])
    await expect.poll(replicas, slow).toMatchObject([{ state: 'ended', exitCode: 3 }, { state: 'running' }])
    await expect
      .poll(() => submitter.logs({ job: 'train', role: 'worker', index: 1 }), slow)
      .toMatch(/20001\n.*\s+100\nsecond/)
    expect(await kubernetes.sh('kubectl -n ml get pods -o yaml')).not.toContain('serviceAccountToken')

    await kubernetes.sh('kubectl -n ml delete pods --all')
    await submitter.submit(job({}))
    await expect
      .poll(replicas, slow)
      .toMatchObject([{ state: 'ended' }, { state: 'ended', cause: 'evicted' }])
    expect(await kubernetes.objects()).not.toContain('pod/')
  })

  it("lets a job's own pods reach its ports, and no others", async () => {
    await kubernetes.enforceNetworkPolicies()
    const server = "require('http').createServer((_, response) => response.end()).listen(8000)"
    const listening = connect({}, 'ours', {
      'helper.mjs': "if (process.argv[2] !== '--probe') setInterval(() => {}, 1000)",
      'run.sh': `exec node -e "${server}"`,
    })
    const pod = (name: string, index: number) =>
      `$(kubectl -n ml get pods -l submarine/job=${name},batch.kubernetes.io/job-completion-index=${index} -o name)`
    const request = (from: string, to: string) =>
      kubernetes.sh(`kubectl -n ml exec ${from} -- node -e "fetch('http://$(kubectl -n ml get ${to} -o 'jsonpath={.status.podIP}'):8000',
        { signal: AbortSignal.timeout(5000) }).then(() => 'reached', () => 'blocked').then(console.log)"`)
    expect(await listening.submit(job({}))).toEqual({ notes: [] })
    await kubernetes.withoutPermissions(['networkpolicies'], async () => {
      expect(await listening.submit({ ...job({ tokens: ['only'] }), name: 'open' })).toEqual({
        notes: [expect.stringMatching(/has no NetworkPolicy.*cannot create resource "networkpolicies"/)],
      })
      expect(await listening.check()).toContainEqual({
        name: 'Isolation',
        status: 'warning',
        detail: expect.stringContaining('create networkpolicies'),
      })
    })
    await expect.poll(() => request(pod('train', 1), pod('train', 0)), slow).toBe('reached')
    await expect.poll(() => request(pod('train', 1), pod('open', 0)), slow).toBe('reached')
    expect(await request(pod('open', 0), pod('train', 0))).toBe('blocked')
    await kubernetes.sh('kubectl -n ml delete pods --all --now')
  })

  it('keeps a Kubernetes job pending until quota and GPUs are available', async () => {
    const offer = (gpus: number) =>
      kubernetes.sh(
        `kubectl patch node kube-1 --subresource status -p '{"status":{"capacity":{"nvidia.com/gpu":"${gpus}"}}}'`,
      )
    onTestFinished(async () => void (await offer(0)))
    await kubernetes.sh('kubectl -n ml create quota none --hard pods=0')
    await submitter.submit(job({ gpus: 2, tokens: ['only'] }))
    await expect.poll(replicas, slow).toMatchObject([{ state: 'pending', cause: 'quota' }])
    await kubernetes.sh('kubectl -n ml delete quota none')
    await expect.poll(replicas, slow).toMatchObject([{ cause: 'unschedulable' }])
    await offer(2)
    await expect.poll(replicas, slow).toMatchObject([{ exitCode: 3 }])
    expect((await submitter.check())[2]?.detail).toBe('2 allocatable, at most 2 on one node.')
  })
})
