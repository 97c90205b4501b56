import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { Lab } from '../../cluster/lab.ts'
import { pythonEnvironment } from '../../setup/python.ts'

const model = 'sentence-transformers/all-MiniLM-L6-v2'

it('serves a model that was registered before the cluster went offline', { timeout: 600_000 }, async () => {
  const bin = pythonEnvironment('huggingface-hub==2.9.0')
  await using directory = await mkdtempDisposable(path.join(os.tmpdir(), 'mirror-'))
  const lab = await Lab.start({ agents: 1 })
  onTestFinished(() => lab.stop())
  const env = {
    SUBMARINE_CONFIG: path.join(directory.path, 'config.json'),
    SUBMARINE_ADDRESS: `https://127.0.0.1:${lab.agents[0]?.tls}`,
    SUBMARINE_CA: path.join(directory.path, 'ca.pem'),
    SUBMARINE_TOKEN: lab.token,
  }
  await writeFile(env.SUBMARINE_CA, await (await lab.client().raw('ca.get', {})).text())
  async function cli(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await runCli(args, { env })
    expect(code, stdout + stderr).toBe(0)
    return stdout
  }
  await cli('model', 'register', 'embedder', '--from', `hf://${model}`)
  await cli('environment', 'settings', '--offline', 'on')
  const script = `import json, os, huggingface_hub as hub
print("/mirror/" in os.environ["HF_ENDPOINT"], json.load(open(hub.hf_hub_download("${model}", "config.json")))["hidden_size"])`
  expect(await cli('run', '--no-upload', '--memory', '256Mi', '--', `${bin}/python`, '-c', script)).toBe(
    'True 384\n',
  )
})
