import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createWriteStream } from 'node:fs'
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { needs } from '../../setup/needs.ts'
import { eventually, freePorts, Lab } from '../../cluster/lab.ts'
import { gpuHost } from '../../docker/gpu-host.ts'
import { runCli } from '../../../cli/testing/run-cli.ts'

const exec = promisify(execFile)
const shipped = fileURLToPath(new URL('../../../resources/monitoring/', import.meta.url))

interface Result {
  readonly metric: Record<string, string>
  readonly value: [number, string]
}

/** Runs Debian's Prometheus with the shipped configuration, changing only paths, targets and the interval. */
class Prometheus {
  readonly #url: string
  readonly #process: ChildProcess

  private constructor(url: string, process: ChildProcess) {
    this.#url = url
    this.#process = process
  }

  static async start(lab: Lab): Promise<Prometheus> {
    const { token } = await lab.client().call('monitorTokens.create', {})
    const at = (name: string) => join(lab.folder, name)
    const ca = await fetch(`${lab.agents[0]?.url}/api/v2/ca.pem`)
    await writeFile(at('submarine-ca.pem'), await ca.text())
    await writeFile(at('submarine.token'), token)
    await copyFile(join(shipped, 'alerts.yml'), at('alerts.yml'))
    const config = (await readFile(join(shipped, 'prometheus.yml'), 'utf8'))
      .replaceAll('/etc/prometheus/', `${lab.folder}/`)
      .replaceAll('15s', '1s')
      .replace(/targets: .*/, `targets: ${JSON.stringify(lab.agents.map(({ tls }) => `127.0.0.1:${tls}`))}`)
    await writeFile(at('prometheus.yml'), config)
    const [port = 0] = await freePorts(1)
    const address = `127.0.0.1:${port}`
    const args = [
      `--config.file=${at('prometheus.yml')}`,
      `--storage.tsdb.path=${at('tsdb')}`,
      `--web.listen-address=${address}`,
    ]
    const child = spawn('prometheus', args, { stdio: ['ignore', 'ignore', 'pipe'] })
    child.stderr.pipe(createWriteStream(at('prometheus.log')))
    const server = new Prometheus(`http://${address}`, child)
    await eventually('Prometheus is ready', async () =>
      fetch(`http://${address}/-/ready`).then(
        ({ ok }) => ok,
        () => false,
      ),
    )
    return server
  }

  async get<T>(path: string, query: Record<string, string> = {}): Promise<T> {
    const response = await fetch(`${this.#url}/api/v1/${path}?${new URLSearchParams(query).toString()}`)
    const answer = (await response.json()) as { status: string; error?: string; data: T }
    if (answer.status !== 'success') throw new Error(`${JSON.stringify(query)}: ${answer.error}`)
    return answer.data
  }

  async query(query: string): Promise<Result[]> {
    return (await this.get<{ result: Result[] }>('query', { query })).result
  }

  /** Returns the single value of a query. */
  async number(query: string): Promise<number | undefined> {
    const [first] = await this.query(query)
    return first && Number(first.value[1])
  }

  async stop(): Promise<void> {
    const ended = once(this.#process, 'exit')
    this.#process.kill()
    await ended
  }
}

interface Dashboard {
  readonly panels: readonly {
    readonly title: string
    readonly type: string
    readonly targets?: readonly { readonly expr: string }[]
  }[]
}

/** A panel's queries as Grafana sends them, with all agents selected. */
async function dashboardQueries(): Promise<{ title: string; query: string }[]> {
  const { panels } = JSON.parse(await readFile(join(shipped, 'dashboard.json'), 'utf8')) as Dashboard
  return panels.flatMap(({ title, targets = [] }) =>
    targets.map(({ expr }) => ({
      title,
      query: expr.replaceAll('$__rate_interval', '30s').replaceAll('$instance', '.*'),
    })),
  )
}

describe('Prometheus monitoring (fake nvidia-smi)', needs.prometheus, () => {
  let lab: Lab
  let prometheus: Prometheus
  let gpus: string
  beforeAll(async () => {
    gpus = await mkdtemp(join(tmpdir(), 'gpus-'))
    // All three agents detect the same two GPUs. The first to report them owns them, and the others show a fault.
    const { bin } = await gpuHost(gpus, [
      { uuid: 'GPU-11111111-aaaa-4bbb-8ccc-000000000001', minor: 0 },
      { uuid: 'GPU-22222222-aaaa-4bbb-8ccc-000000000002', minor: 1 },
    ])
    lab = await Lab.start({ env: { PATH: `${bin}:${process.env['PATH']}` } })
    prometheus = await Prometheus.start(lab)
    const { id } = await lab.submit({
      name: 'watched',
      roles: { worker: { replicas: 2, resources: 'cpu=1,memory=64Mi,gpu=1', command: 'sleep 1000' } },
    })
    await lab.until(id, ({ state }) => state === 'Running')
    // This one does not fit next to the first, so it stays pending.
    await lab.submit({
      name: 'waiting',
      roles: { worker: { replicas: 3, resources: 'cpu=2,memory=64Mi', command: 'true' } },
    })
    await eventually('three agents are scraped, and the leader’s figures with them', async () => {
      const up = await prometheus.number('sum(up)')
      return up === 3 && (await prometheus.number('sum(submarine_cluster_tasks{state="Running"})')) === 2
    })
  })
  afterAll(async () => {
    await prometheus?.stop()
    await lab?.stop()
    await rm(gpus, { recursive: true, force: true })
  })

  it("ships alert rules that pass promtool's checks and tests", async () => {
    await exec('promtool', ['check', 'rules', 'alerts.yml'], { cwd: shipped })
    await exec('promtool', ['test', 'rules', 'alerts.test.yml'], { cwd: shipped })
    const { groups } = await prometheus.get<{ groups: { rules: { name: string; lastError?: string }[] }[] }>(
      'rules',
    )
    const rules = groups.flatMap((group) => group.rules)
    expect(rules.length).toBeGreaterThan(10)
    expect(rules.filter(({ lastError }) => lastError)).toEqual([])
  })

  it('serves valid Prometheus and OpenMetrics output on every agent', async () => {
    for (const agent of lab.agents) {
      const headers = { authorization: `Bearer ${lab.token}` }
      const text = await (await fetch(`${agent.url}/metrics`, { headers })).text()
      expect(text).toMatch(/^submarine_gpu_power_watts\{gpu="GPU-1{8}-[^"]*"\} 34\.1$/m)
      const checked = exec('promtool', ['check', 'metrics'])
      checked.child.stdin?.end(text)
      expect((await checked).stderr).toBe('')
      const open = await fetch(`${agent.url}/metrics`, {
        headers: { ...headers, accept: 'application/openmetrics-text' },
      })
      expect((await open.text()).replaceAll(/^#.*\n/gm, '').length).toBeGreaterThan(1000)
    }
  })

  it('requires a token to scrape /metrics', async () => {
    const { activeTargets } = await prometheus.get<{
      activeTargets: { health: string; lastError: string }[]
    }>('targets')
    expect(activeTargets.map(({ health, lastError }) => [health, lastError])).toEqual(
      Array.from({ length: 3 }, () => ['up', '']),
    )
    expect((await fetch(`${lab.agents[0]?.url}/metrics`)).status).toBe(401)
  })

  it('returns data for the queries of the Grafana dashboard', async () => {
    const env = { SUBMARINE_ADDRESS: lab.agents[0]?.url ?? '', SUBMARINE_TOKEN: lab.token, HOME: lab.folder }
    const server = 'http.createServer((_, response) => response.end()).listen(process.env.PORT)'
    // The pending experiment holds back work of the same priority.
    const serve = 'serve --name web --priority high --cpu 0.1 --memory 256Mi --'.split(' ')
    for (const args of [
      [...serve, process.execPath, '-e', server],
      ['endpoint', 'call', 'web', '--data', '{}'],
    ]) {
      const { code, stderr } = await runCli(args, { env })
      expect(code, stderr).toBe(0)
    }
    const queries = await dashboardQueries()
    expect(queries.length).toBeGreaterThan(25)
    // No request was refused, so these counters may have no samples.
    const mayBeEmpty = /refusals_total/
    await eventually('every query has an answer', async () => {
      const empty = []
      for (const { title, query } of queries)
        if (!(await prometheus.query(query)).length && !mayBeEmpty.test(query)) empty.push(title)
      return empty.length === 0
    })
    for (const { query } of queries) await prometheus.query(query)
  })

  it('reports cluster-wide metrics exactly once, even after the leader is killed', async () => {
    expect(await prometheus.number('sum(submarine_cluster_nodes)')).toBe(3)
    expect(await prometheus.number('sum(submarine_cluster_workloads{state="Running"})')).toBe(2)
    expect(await prometheus.number('count(submarine_raft_role{role="leader"} == 1)')).toBe(1)
    const leader = await lab.leader()
    await leader.kill()
    await eventually('the new leader reports the cluster metrics', async () => {
      const unreachable = await prometheus.number('sum(submarine_cluster_nodes{liveness="unreachable"})')
      return unreachable === 1 && (await prometheus.number('sum(submarine_cluster_nodes)')) === 3
    })
    await eventually('the alert is pending', async () =>
      prometheus.number(
        `ALERTS{alertname="SubmarineAgentDown", instance="127.0.0.1:${leader.tls}", alertstate="pending"}`,
      ),
    )
  })
})
