// Three agents submit to a real Kubernetes, with the limited service account of the guide.
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { password } from '../../cluster/lab.ts'
import { launch } from '../../e2e/browser.ts'
import { allOf, needs } from '../../setup/needs.ts'
import { presetPack } from '../environments/packs.ts'
import { LabPage } from '../notebooks/lab-page.ts'
import { exec, nodes, ServingCluster, small } from '../serving/cluster.ts'
import { pythonImage } from '../serving/programs.ts'
import { commandsOf, slow } from './commands.ts'
import { Kubernetes, needsKubernetes } from './kubernetes.ts'

const secret = 'confidential'

describe('workloads on Kubernetes', { ...allOf(needsKubernetes, needs.chromium), timeout: 400_000 }, () => {
  let kubernetes: Kubernetes
  let cluster: ServingCluster
  const { run, experiment, log, kubectl, register, failure, download, addToCluster, trainWithTorchrun } =
    commandsOf(() => ({ kubernetes, cluster }))

  beforeAll(async () => {
    kubernetes = await Kubernetes.start()
    cluster = await ServingCluster.start()
    await addToCluster()
    await cluster.hosts.cli(['secret', 'set', 'key', '--value-stdin'], secret)
  }, 3_600_000)
  afterEach(() => expect.poll(() => kubernetes.objects(), slow).toBe(''), 150_000)
  afterAll(async () => {
    await kubernetes?.stop()
    await cluster?.stop()
  })

  it('the connection check for an external compute cluster passes on real Kubernetes', async () => {
    expect(await cluster.cli('cluster', 'compute', 'check', 'big')).toContain('A test pod reached an agent')
  })

  it('a job produces the same log, metrics and artifacts on Kubernetes as on Docker', async () => {
    async function resultsOn(compute: string) {
      await cluster.cli('cluster', 'compute', 'default', compute)
      await cluster.cli('experiment', 'submit', '-f', 'fit.yaml', '--code', '.', '--wait')
      const { id, spec } = await experiment('fit')
      const files = await exec('sh', ['-c', 'find . -type f | sort | xargs sha256sum'], {
        cwd: await download(id),
      })
      return {
        cluster: spec.cluster,
        log: await log(id),
        metrics: await cluster.cli('experiment', 'metrics', id),
        files: files.stdout,
      }
    }
    const remote = await resultsOn('big')
    const local = await resultsOn('docker')
    expect(local).toEqual({
      log: expect.stringContaining('step 2 weight 21.0'),
      metrics: expect.stringMatching(/loss.* 3/),
      files: expect.stringMatching(/^(?=.*weights.bin)(?=.*result.txt)/s),
    })
    expect(remote).toEqual({ ...local, cluster: 'big' })
  })

  it('trains with torchrun in two pods without an operator', () =>
    trainWithTorchrun('ddp', /pod submarine-\S+-worker-0-\d/g))

  it('a Kubernetes job stores no secrets in Kubernetes objects, and saves its outputs when stopped', async () => {
    const script = 'trap "echo saved >/output/last; exit" TERM; echo has ${#KEY}; sleep 600 & wait'
    await cluster.cli(...run('stopped', script, '--secret', 'KEY=key', '--detach'))
    await expect.poll(() => log('stopped'), slow).toContain('has 12')
    expect(await kubectl('get jobs,pods -o yaml')).not.toContain(secret)
    expect(
      await kubectl(
        "get secrets --template '{{range .items}}{{range .data}}{{base64decode .}}{{end}}{{end}}'",
      ),
    ).not.toContain(secret)
    await cluster.cli('experiment', 'stop', 'stopped')
    await expect.poll(() => cluster.cli('experiment', 'files', 'stopped'), slow).toContain('last')
  })

  it('a retried Kubernetes job can read the outputs of its failed attempt', async () => {
    const script = 'cat /output/checkpoint || { echo epoch $((3 + 4)) >/output/checkpoint; exit 3; }'
    expect(await cluster.cli(...run('retried', script, '--retries', '1'))).toContain('epoch 7')
    expect((await experiment('retried')).tasks).toMatchObject([{ attempt: 2 }])
  })

  it('a Kubernetes job resumes from its final checkpoint after its pod is deleted', async () => {
    const script =
      'cat /output/last && exit; trap "echo saved >/output/last; exit" TERM; echo begun; sleep 600 & wait'
    await cluster.cli(...run('evicted', script, '--retries', '1', '--detach'))
    await expect.poll(() => log('evicted'), slow).toContain('begun')
    await kubectl('delete pods --all')
    await expect
      .poll(() => experiment('evicted'), slow)
      .toMatchObject({ state: 'Succeeded', tasks: [{ attempt: 2 }] })
  })

  it.each([
    ['exit', 'exit 7', [], /Exited with code 7/],
    ['gang', '[ $RANK = 0 ] && sleep 600', ['--nodes', '2'], /Rank 1 .*failed first/],
    ['slow', 'sleep 600', ['--timeout', '5s'], /time limit|timed out/i],
    ['greedy', `python -c "b'x' * 2**30"`, [], /out of memory/i],
  ])('explains the failure of the Kubernetes job "%s"', async (name, script, options, reason) => {
    expect(await failure(run(name, script, ...options))).toMatch(reason)
  })

  it('explains why pods do not start, and gives up at the start deadline', async () => {
    await cluster.cli(...run('large', 'true', '--gpu', '8', '--detach'))
    await expect
      .poll(() => cluster.cli('experiment', 'get', 'large'), slow)
      .toContain('Insufficient nvidia.com/gpu')
    await cluster.cli('experiment', 'stop', 'large')
    await register('hasty', '--start-deadline', '30s')
    const outputs = await Promise.all([
      failure(run('late', 'true', '--cluster', 'hasty', '--gpu', '8')),
      failure(run('typo', 'true', '--cluster', 'hasty', '--image', 'localhost/missing')),
    ])
    expect(outputs).toEqual([
      expect.stringMatching(/unschedulable/i),
      expect.stringMatching(/pull.*localhost\/missing/),
    ])
  })

  it('an endpoint on Kubernetes is reachable through every node', async () => {
    await writeFile(path.join(cluster.shared, 'weights.txt'), 'one')
    await cluster.cli('model', 'register', 'app', '--from', path.join(cluster.shared, 'weights.txt'))
    await cluster.cli(
      'serve',
      'app',
      '--cluster',
      'big',
      '--script',
      'version.py',
      '--image',
      pythonImage,
      ...small,
    )
    expect(await kubernetes.objects()).toMatch(/pod\/.*networkpolicy/s)
    for (const node of nodes) {
      const response = await cluster.request(node, '/endpoints/admin/app/invocations', {
        json: { inputs: [1] },
      })
      expect(await response.json()).toEqual({ predictions: 'one' })
    }
    await cluster.cli('endpoint', 'delete', 'app', '--yes')
  })

  describe('the JupyterLab environment on Kubernetes', { timeout: 900_000 }, () => {
    beforeAll(async () => {
      await cluster.cli('environment', 'import', await presetPack('jupyterlab'))
      await cluster.cli('environment', 'settings', '--jupyterlab', 'admin/jupyterlab')
    }, 1_200_000)

    it('runs a Kubernetes job in an imported conda environment', async () => {
      expect(
        await cluster.cli(
          ...run('kernel', 'papermill --version', '--environment', 'jupyterlab', '--memory', '512Mi'),
        ),
      ).toMatch(/2\.7.* from /)
    })

    it('opens a notebook on Kubernetes, runs a cell and saves the notebook', async () => {
      const url = await cluster.cli('notebook', 'start', '--cluster', 'big', '--cpu', '1')
      const browser = await launch()
      onTestFinished(() => browser.close())
      const page = await browser.newPage({ ignoreHTTPSErrors: true })
      page.setDefaultTimeout(slow.timeout)
      await page.request.post(`https://${new URL(url).hostname}:7460/api/v2/login`, {
        data: { user: 'admin', password },
      })
      await page.goto(url)
      const lab = new LabPage(page)
      await lab.newNotebook()
      await lab.run('import socket; print(6 * 7, socket.gethostname())')
      await lab.output('42 submarine-')
      await lab.saveAs('study.ipynb')
      await expect.poll(() => cluster.cli('notebook', 'list'), slow).toContain('study')
      await cluster.cli('notebook', 'stop')
    })
  })

  describe('fault tolerance of Kubernetes jobs', () => {
    /** Starts a job, lets it finish after the fault, and checks that it ran once. */
    async function survives(name: string, fault: (supervisor: string) => Promise<void>): Promise<void> {
      const script = `echo before | tee -a /output/steps; until [ -e /tmp/go ]; do sleep 0.2; done
        python -c 'import submarine; submarine.log_metric("late", 1)'; echo after | tee -a /output/steps`
      await cluster.cli(...run(name, script, '--detach'))
      await expect.poll(() => log(name), slow).toContain('before')
      const pod = await kubectl('get pods -o name')
      await fault((await experiment(name)).tasks[0]?.node_name ?? '')
      await expect.poll(() => kubectl('get pods -o name'), slow).toBe(pod)
      await kubectl(`exec ${pod} -c main -- touch /tmp/go`)
      await succeedsOnce(name)
      expect((await log(name)).match(/^(before|after)$/gm)).toEqual(['before', 'after'])
      expect(await readFile(`${await download(name)}/steps`, 'utf8')).toBe('before\nafter\n')
      expect(await cluster.cli('experiment', 'metrics', name)).toContain('late')
    }
    const succeedsOnce = (name: string) =>
      expect.poll(() => experiment(name), slow).toMatchObject({ state: 'Succeeded', tasks: [{ attempt: 1 }] })

    it('runs a job exactly once when the process that submits it to Kubernetes is killed', () =>
      survives('crash', async (supervisor) => {
        const parent = `${cluster.hosts.machine(supervisor).agent?.pid}`
        const find = async () =>
          (await exec('pgrep', ['--parent', parent, '--full', 'submitters/k8s'])).stdout.trim().split('\n')
        const killed = await find()
        await exec('kill', ['-KILL', ...killed])
        await expect.poll(find, slow).not.toEqual(killed)
      }))

    it('runs a job exactly once across an outage of the Kubernetes API server', () =>
      survives('outage', async () => {
        await kubernetes.duringOutage(async () => {
          await cluster.cli(...run('meanwhile', 'true', '--detach'))
          await expect
            .poll(() => cluster.cli('experiment', 'get', 'meanwhile'), slow)
            .toContain('Cannot reach Kubernetes')
        })
        await succeedsOnce('meanwhile')
      }))

    it('runs a Kubernetes job exactly once when the Raft leader that monitors it is killed', async () => {
      const leader = await cluster.leader()
      const others = nodes.filter((node) => node !== leader)
      for (const node of others) await cluster.cli('node', 'cordon', node)
      await survives('failover', async (supervisor) => {
        expect(supervisor).toBe(leader)
        // A second job is submitted, but cannot start before it is adopted.
        await kubectl('cordon kube-1')
        await cluster.cli(...run('waiting', 'test -e fit.py', '--detach'))
        await expect.poll(() => kubectl('get pods'), slow).toContain('Pending')
        for (const node of others) await cluster.cli('node', 'uncordon', node)
        await cluster.hosts.killAgent(supervisor)
        await expect
          .poll(async () => (await experiment('failover')).tasks[0]?.node_name, slow)
          .toBeOneOf(others)
        await kubectl('uncordon kube-1')
        await succeedsOnce('waiting')
        cluster.hosts.restartAgent(supervisor)
        // Once the old supervisor has run another job, it has also reconciled its earlier jobs.
        for (const node of others) await cluster.cli('node', 'cordon', node)
        await cluster.cli(...run('returned', 'true'))
      })
    })
  })
})
