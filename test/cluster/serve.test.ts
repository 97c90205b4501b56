// Follows docs/guide/serving.md with the CLI over TLS, on real agents that run tasks as processes.
import { execFile } from 'node:child_process'
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { runCli, startCli } from '../../cli/testing/run-cli.ts'
import { needs } from '../setup/needs.ts'
import { Lab } from './lab.ts'

const script = `import json

def load(path):
    with open(path) as file:
        return json.load(file)

def predict(model, inputs):
    return [sum(w * x for w, x in zip(model["weights"], row)) for row in inputs]
`

const chatServer = `import http.server, json, os

class Handler(http.server.SimpleHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.end_headers()
        for word in body["messages"][0]["content"].split():
            self.wfile.write(f"data: {json.dumps({'choices': [{'delta': {'content': word}}]})}\\n\\n".encode())
        self.wfile.write(b"data: [DONE]\\n\\n")

http.server.HTTPServer(("", int(os.environ["PORT"])), Handler).serve_forever()
`

describe('submarine serve', needs.python, () => {
  let lab: Lab
  let at: { cwd: string; env: Record<string, string> }
  const cli = (line: string, ...more: string[]) => runCli([...line.split(' '), ...more], at)
  const ok = async (line: string, ...more: string[]) => {
    const done = await cli(line, ...more)
    expect(done.code, done.stderr).toBe(0)
    return done.stdout
  }
  const run = async (program: string, code: string) =>
    (await promisify(execFile)(program, ['-c', code], { env: { PATH: process.env.PATH } })).stdout
  const save = (file: string, text: string) => writeFile(path.join(at.cwd, file), text)
  const predict = async (name = 'linear') =>
    JSON.parse(await ok(`endpoint call ${name} --data {"inputs":[[1,2,3,4]]}`)) as unknown
  const get = (endpoint = 'linear') => lab.client().call('endpoints.get', { params: { endpoint } })
  const serve = 'serve ./linear.json --script serve.py --cpu 0.1'

  beforeAll(async () => {
    lab = await Lab.start({ agents: 2, memory: 4 * 1024 ** 3 })
    const ca = path.join(lab.folder, 'ca.pem')
    await writeFile(ca, await (await lab.client().raw('ca.get', {})).text())
    const env = {
      SUBMARINE_ADDRESS: `localhost:${lab.agents[0]?.tls}`,
      SUBMARINE_CA: ca,
      SUBMARINE_TOKEN: lab.token,
      HOME: path.join(lab.folder, "user's home"),
    }
    at = { cwd: path.join(lab.folder, 'project'), env }
    await mkdir(at.cwd)
    await save('serve.py', script)
    await save('linear.json', '{"weights": [1, 2, 3, 4]}')
  })
  afterAll(() => lab?.stop())

  it('`serve` prints a curl command that works, with a CA file that Python accepts too', async () => {
    const [curl = ''] = /^curl https:.*/m.exec(await ok(serve)) ?? []
    expect(JSON.parse(await run('sh', curl))).toEqual({ predictions: [30] })
    const details = await ok('endpoint get linear')
    const [, ca] = /verify=(".*")/.exec(details) ?? []
    const [, port] = /^URL +https:\/\/localhost:(\d+)/m.exec(details) ?? []
    const connect = `import socket, ssl
context = ssl.create_default_context(cafile=${ca})
context.verify_flags |= ssl.VERIFY_X509_STRICT
context.wrap_socket(socket.create_connection(("localhost", ${port})), server_hostname="localhost")`
    await run('python3', connect)
    expect(JSON.parse((await cli('ps', '-o', 'json')).stdout)).toMatchObject({
      endpoints: [{ name: 'linear' }],
    })
    expect((await cli('ps')).stdout).toMatch(/^endpoint +linear +ready +host-\d/m)
  })

  it('repeating `serve` creates a new endpoint revision only if something changed', async () => {
    const before = await get()
    await ok(serve)
    expect(await get()).toMatchObject({ revision: 1, replicas: before.replicas })
    await save('linear.json', '{"weights": [2, 4, 6, 8]}')
    await ok(serve)
    expect(await get()).toMatchObject({ model: 'admin/linear@2', stable_revision: 2, code: before.code })
    expect(await predict()).toEqual({ predictions: [60] })
  })

  it('shows the log of a failed endpoint update, while the old revision keeps serving', async () => {
    await save('linear.json', 'corrupt')
    const done = await cli(serve)
    expect(done).toMatchObject({ code: 1, stdout: '' })
    expect(done.stderr).toMatch(/^rep-\S+ \| .*JSONDecodeError.*Revision 2 keeps serving/ms)
    expect(await predict()).toEqual({ predictions: [60] })
    const logs = await cli('endpoint logs linear')
    expect(logs.stdout + logs.stderr).toContain('JSONDecodeError')
  })

  it('the CLI starts, promotes and rolls back a canary revision of a serving endpoint', async () => {
    await ok('model alias linear@1 champion')
    const text = await ok('serve linear@champion --script serve.py --cpu 0.1 --canary 10')
    expect(text).toContain('Revision 4 of admin/linear gets 10% of the requests.')
    await ok('endpoint canary linear 50')
    expect(await get()).toMatchObject({ canary_percent: 50, stable_revision: 2 })
    await ok('endpoint promote linear')
    expect(await predict()).toEqual({ predictions: [30] })
    await ok('endpoint rollback linear')
    expect(await predict()).toEqual({ predictions: [60] })
  })

  it('stops, starts, restarts and scales a serving endpoint', async () => {
    await ok('endpoint stop linear')
    expect(await cli('endpoint call linear --data {}')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('stopped'),
    })
    await ok('endpoint start linear')
    expect(await get()).toMatchObject({ state: 'ready' })
    await ok('endpoint restart linear')
    expect(await get()).toMatchObject({ stable_revision: 5 })
    await ok('endpoint scale linear --min-replicas 0 --idle-timeout 1s')
    await expect.poll(async () => (await get()).state).toBe('idle')
    expect(await predict()).toEqual({ predictions: [60] })
  })

  it("`serve` creates an endpoint from an experiment's output or from a plain command", async () => {
    await ok('run --name fit --cpu 0.1 --', `echo '{"weights": [1]}' > $SUBMARINE_OUTPUT/model.json`)
    await ok('serve fit/model.json --name fitted --script serve.py --cpu 0.1')
    await ok('model get fitted')
    expect(await predict('fitted')).toEqual({ predictions: [1] })
    await ok('serve --name files --code . --cpu 0.1 -- python3 -m http.server {port}')
    expect(await ok('endpoint call files --path serve.py')).toBe(script)
    await ok('endpoint list')
  })

  it("the CLI prints an endpoint's chat reply, and follows the logs of the endpoint's new replicas", async () => {
    await save('chat.py', chatServer)
    await ok('serve --name chat --code . --protocol openai --cpu 0.1 -- python3 chat.py')
    const logs = startCli('endpoint logs -f chat'.split(' '), at)
    onTestFinished(() => logs.kill())
    await logs.saw('GET /')
    await ok('endpoint restart chat')
    expect(await ok('endpoint call chat --prompt', 'Pa ris')).toBe('Paris\n')
    await logs.saw('POST /v1/chat/completions')
  })

  it('`experiment why` names the serving endpoint that uses the CPUs that a pending job needs', async () => {
    await ok('serve --name large --cpu 1.5 -- python3 -m http.server {port}')
    await ok('run --name job --detach --no-upload --cpu 2 --array 1-2 -- sleep 1000')
    await expect.poll(() => ok('experiment why job')).toContain('admin/large')
    await ok('stop --force job')
  })

  it('exits `serve` on Ctrl-C without stopping the endpoint', async () => {
    const waiting = startCli('serve --name slow --cpu 0.1 -- sleep 1000'.split(' '), at)
    await waiting.saw('starting')
    waiting.interrupt()
    expect((await waiting.ended).code).toBe(130)
    expect(await get('slow')).toMatchObject({ state: 'starting' })
    // A replica that is still launching would outlive the lab.
    await ok('endpoint stop slow')
    await expect.poll(async () => (await get('slow')).replicas[0]?.state).toBe('stopped')
  })

  it.each([
    ['serve', 'No model specified.'],
    ['serve linear python app.py', 'Put a command or its arguments after --.'],
    ['serve ./linear.json --script missing.py', 'Script missing.py not found'],
    ['serve ./missing.gguf', 'missing.gguf'],
    ['serve linear@9', 'has no version or alias 9'],
    ['serve linear --health-path health', '--health-path: expected a path'],
    ['serve linear --start-timeout 2d', '--start-timeout:'],
  ])('the CLI rejects the invalid command `%s`', async (line, message) => {
    const done = await cli(line)
    expect(done.stderr).toContain(message)
    expect(done.code).toBeGreaterThan(1)
  })
})
