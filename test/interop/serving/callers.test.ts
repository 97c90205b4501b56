// Docker tasks call endpoints with the unmodified openai client, on hosts whose firewall admits only the API's port.
import { execFileSync } from 'node:child_process'
import { realpathSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { UsageReport } from '../../../contract/index.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { pythonEnvironment } from '../../setup/python.ts'
import { nodes, ServingCluster } from './cluster.ts'
import { buildPythonImage, pythonImage } from './programs.ts'

const packages = ['langchain-openai==1.8.11', 'openai==3.79.0', 'python-dotenv==1.2.5']
const bin = (needs.engine.skip ? undefined : pythonEnvironment(...packages)) ?? ''
const chat = (model: string) =>
  `openai.OpenAI(max_retries=0).chat.completions.create(model="${model}", messages=[]).choices[0].message.content`
const answer = 'admin /v1/chat/completions'

describe('calls from tasks', allOf(needs.engine, outside(!!bin, 'PyPI')), () => {
  const prefix = path.dirname(bin)
  let cluster: ServingCluster
  let options: string[]
  const on = (node: string) => ['--constraint', `node = ${node}`]
  const python = async (code: string, ...more: string[]) => {
    const run = ['run', ...options, ...more, '--', 'python', '-c', `import openai, os\n${code}`]
    const { stdout, stderr } = await cluster.attempt(run)
    return stdout + stderr
  }
  const serve = (name: string, ...more: string[]) =>
    cluster.cli(
      ...[
        'serve',
        '--name',
        name,
        '--code',
        '.',
        '--protocol',
        'openai',
        ...options,
        ...on('gpu-1'),
        ...more,
      ],
      ...['--', 'python', 'answer.py', '{host}', '{port}', name],
    )

  beforeAll(async () => {
    cluster = await ServingCluster.start({}, [realpathSync(prefix)])
    options = ['--image', pythonImage, '--cpu', '1', '--mount', `${realpathSync(prefix)}:${prefix}`]
    for (const node of nodes) {
      const { host, engine } = cluster.hosts.machine(node)
      await buildPythonImage(engine.docker, bin)
      const rule = `iptables -A INPUT ! -i lo -p tcp --syn ! --dport 7460 ! -s ${host.address.replace(/\d+$/, '1')} -j REJECT`
      const [program = '', ...args] = host.command(rule.split(' '))
      execFileSync(program, args)
    }
    await serve('echo')
  }, 300_000)
  afterAll(() => cluster?.stop())

  it('refuses a job without the option, and sets no variables in it', async () => {
    const client = 'openai.OpenAI(base_url=E["SUBMARINE_API"] + "/gateway/v1", api_key=E["SUBMARINE_TOKEN"])'
    const log = await python(`E = os.environ; assert "OPENAI_API_KEY" not in E; ${client}.models.list()`)
    expect(log).toContain('Start it with --call-endpoints')
  })

  it("chats and uploads 25 MB of audio from another node, and counts both for the job's owner", async () => {
    const upload = 'openai.audio.transcriptions.create(model="echo", file=("a.wav", os.urandom(25_000_000)))'
    const langChain =
      'from langchain_openai import ChatOpenAI; print("LangChain:", ChatOpenAI(model="echo").invoke("Hi").content)'
    const log = await python(
      `print(${chat('echo')}, ${upload}.text); ${langChain}`,
      '--call-endpoints',
      ...on('gpu-2'),
    )
    expect(log).toContain(`${answer} 0 MB admin /v1/audio/transcriptions 25 MB`)
    expect(log).toContain(`LangChain: ${answer}`)
    const { rows } = await cluster.hosts.json<UsageReport>('cluster', 'usage')
    expect(rows).toMatchObject([{ user: 'admin', requests: 3, prompt_tokens: 21 }])
  })

  it("trusts the cluster's CA if the job names CAs of its own", async () => {
    const code = `import certifi; os.environ["SSL_CERT_FILE"] = certifi.where(); print(${chat('echo')})`
    expect(await python(code, '--call-endpoints')).toContain(answer)
  })

  it("keeps a script's own key and server, and sends neither key to the other server", async () => {
    const log = await python('import own_settings', '--call-endpoints')
    const hosted = ['api.openai.com', 'own']
    const own = ['own.example', 'no-key']
    expect(JSON.parse(/^found (.*)/m.exec(log)?.[1] ?? JSON.stringify(log))).toEqual({
      api_key: hosted,
      'async api_key': hosted,
      base_url: own,
      placeholder: ['cluster', 'EMPTY'],
      'LangChain api_key': hosted,
      'OPENAI_API_KEY OpenAI': hosted,
      'OPENAI_BASE_URL OpenAI': own,
      'OPENAI_BASE_URL langchain': own,
      module: hosted,
      'unrelated .env': 'admin',
      '.env': hosted,
    })
    expect(log).toContain('because of OPENAI_API_KEY in /tmp/own.env')
  })

  it('lets an endpoint call another', async () => {
    await serve('relay', '--call-endpoints')
    const response = await cluster.request('gpu-3', '/v1/chat/completions', { json: { model: 'relay' } })
    expect(await response.text()).toContain(`relayed: ${answer}`)
    // On a machine with two CPUs, the two endpoints leave no room for a job on their node.
    await cluster.cli('endpoint', 'stop', 'relay')
  })

  it('passes the option on to the trials of a sweep in a pipeline', async () => {
    const [, image, , , , mount] = options
    const command = ['python', '-c', `import openai; assert "admin" in ${chat('{{model}}')}`]
    const steps = [{ name: 'ask', command, sweep: { algorithm: 'grid', parameters: { model: ['echo'] } } }]
    const pipeline = { name: 'flow', image, mounts: [mount], call_endpoints: true, steps }
    await writeFile(path.join(cluster.project, 'flow.json'), JSON.stringify(pipeline))
    await cluster.cli('experiment', 'submit', '-f', 'flow.json', '--wait')
  })

  it('keeps answering a running job without a leader', async () => {
    const go = path.join(cluster.shared, 'go')
    const result = path.join(cluster.shared, 'result')
    const wait = `import time; open("/shared/result", "w").write("waiting")\nwhile not os.path.exists("/shared/go"): time.sleep(0.1)`
    const mount = ['--mount', `${cluster.shared}:/shared:rw`]
    const code = `${wait}\nopen("/shared/result", "w").write(${chat('echo')})`
    expect(await python(code, '--call-endpoints', '--detach', ...mount, ...on('gpu-1'))).toMatch(/^exp-/)
    const written = () => readFile(result, 'utf8').catch(() => '')
    await expect.poll(written, { timeout: 60_000 }).toBe('waiting')
    for (const node of ['gpu-2', 'gpu-3']) await cluster.hosts.killAgent(node)
    await writeFile(go, '')
    await expect.poll(written, { timeout: 30_000 }).toContain(answer)
  })
})
