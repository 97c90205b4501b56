import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import { needs } from '../setup/needs.ts'
import { eventually, Lab } from './lab.ts'

const script = `import os
from pathlib import Path

def load(path):
    with open(path) as file:
        return int(file.read())

def predict(model, inputs):
    key = Path(os.environ.get("SUBMARINE_SECRETS", "."), "key")
    return [model * inputs[0], key.read_text() if key.exists() else None]
`

it(
  "a leaver's model keeps serving through the handover, the deletion and a restart",
  needs.python,
  async () => {
    const lab = await Lab.start({ agents: 2, memory: 4 * 1024 ** 3 })
    onTestFinished(() => lab.stop())
    const cwd = path.join(lab.folder, 'project')
    await mkdir(cwd)
    await writeFile(path.join(cwd, 'serve.py'), script)
    await writeFile(path.join(cwd, 'linear.json'), '7')
    const ca = path.join(lab.folder, 'ca.pem')
    await writeFile(ca, await (await lab.client().raw('ca.get', {})).text())
    const env = { SUBMARINE_ADDRESS: `localhost:${lab.agents[0]?.tls}`, SUBMARINE_CA: ca, HOME: lab.folder }
    const cliOf = (token: string) => async (line: string) => {
      const done = await runCli(line.split(' '), { cwd, env: { ...env, SUBMARINE_TOKEN: token } })
      expect(done.code, done.stderr).toBe(0)
      return done.stdout
    }
    async function addUser(name: string) {
      const password = 'a long enough password'
      await lab.client().call('users.create', { body: { name, password } })
      const cli = cliOf((await lab.client().call('login.create', { body: { user: name, password } })).token)
      await writeFile(path.join(lab.folder, name), `key of ${name}`)
      await cli(`secret set key --from-file ${path.join(lab.folder, name)}`)
      return cli
    }
    const [eva, ben, mia] = await Promise.all([addUser('eva'), addUser('ben'), addUser('mia')])
    await eva('serve ./linear.json --script serve.py --cpu 0.1 --secret key')
    await eva('endpoint share linear --with user:mia')
    const get = () => lab.client().call('endpoints.get', { params: { endpoint: 'eva/linear' } })
    const { replicas } = await get()

    const answers: string[] = []
    const stop = new AbortController()
    onTestFinished(() => stop.abort())
    const call = () =>
      mia('endpoint call eva/linear --data {"inputs":[6]}').then((text) => JSON.stringify(JSON.parse(text)))
    const requests = (async () => {
      while (!stop.signal.aborted) answers.push(await call().catch(String))
    })()
    const withKey = '{"predictions":[42,"key of eva"]}'
    const withoutKey = '{"predictions":[42,null]}'

    await cliOf(lab.token)('user delete eva --hand-over-to ben --yes')
    expect(await call()).toBe(withKey)
    expect(await get()).toMatchObject({ owner: 'ben', state: 'ready', replicas })
    await ben('endpoint restart linear')
    await eventually(
      'the new replica has taken over',
      async () => (await get()).stable_revision === 2 && answers.includes(withoutKey),
    )
    stop.abort()
    await requests
    expect(answers.filter((one) => one !== withKey && one !== withoutKey)).toEqual([])
  },
)
