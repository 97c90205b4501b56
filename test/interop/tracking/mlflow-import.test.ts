import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { Lab } from '../../cluster/lab.ts'
import { outside } from '../../setup/needs.ts'
import { clientEnv, python, scripts, startMlflow } from './mlflow-server.ts'
import { mlflowBin } from './programs.ts'

const bin = mlflowBin() ?? ''

/** Starts a proxy that records the credentials that it sees, and at first refuses to serve artifacts. */
async function startProxy(target: string) {
  const proxy = { url: '', credentials: new Set<string | undefined>(), refusesFiles: true }
  const server = createServer((incoming, outgoing) => {
    const { url = '', method, headers } = incoming
    proxy.credentials.add(headers.authorization)
    if (proxy.refusesFiles && url.includes('weights.txt')) return void outgoing.writeHead(403).end()
    incoming.pipe(
      request(target + url, { method, headers, agent: false }, (answer) =>
        answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers)),
      ),
    )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return Object.assign(proxy, { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` })
}

it(
  "imports an MLflow server's data, resumes after failures and copies nothing twice",
  { ...outside(!!bin, 'PyPI'), timeout: 400_000 },
  async () => {
    const server = await startMlflow(bin)
    onTestFinished(() => server.stop())
    const lab = await Lab.start({ agents: 1 })
    onTestFinished(() => lab.stop())
    const proxy = await startProxy(server.url)
    const contentOf = async (env: Record<string, string>, ...args: string[]): Promise<unknown> => {
      const { stdout } = await python(bin, lab.folder, env, path.join(scripts, 'history.py'), ...args)
      return JSON.parse(stdout.trim().split('\n').at(-1) ?? '')
    }
    const expected = await contentOf({ MLFLOW_TRACKING_URI: server.url }, 'fill')
    expect(expected).toHaveProperty('versions.3', ['None', 'parent', { 'weights.txt': 'new weights' }])

    const env = { ...clientEnv(lab), PYTHONPATH: shippedFiles.pythonSdk, SOURCE_MLFLOW_TRACKING_TOKEN: 'old' }
    const copy = () => python(bin, lab.folder, env, '-m', 'submarine.import_mlflow', proxy.url)
    await expect(copy()).rejects.toThrow('Import incomplete (3 failed)')
    proxy.refusesFiles = false
    expect((await copy()).stdout).toContain('Run 2/2: parent')
    expect((await copy()).stdout).toContain('Run 1/1: running')
    expect(await contentOf(clientEnv(lab))).toEqual(expected)
    expect([...proxy.credentials]).toEqual(['Bearer old'])
  },
)
