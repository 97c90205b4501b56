import { generateKeyPairSync, sign } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { render } from '../../../contract/messages/hosts.ts'
import type { Host, Progress } from '../../../onboarding/index.ts'
import { agentSource } from './bundles.ts'

const archive = 'submarine-agent-1.0.0-linux-arm64.tar.gz'
const host = { run: async () => ({ out: 'aarch64\n' }) } as unknown as Host
let checkout: string
let shown: string[]
const write = (name: string, text: string | Buffer) => writeFile(path.join(checkout, name), text)

beforeEach(async () => {
  shown = []
  checkout = await mkdtemp(path.join(os.tmpdir(), 'submarine-clone-'))
  const { publicKey, privateKey } = generateKeyPairSync('ed25519')
  await mkdir(path.join(checkout, 'cli'))
  await write('cli/pinned-node.js', `console.error(process.argv.at(-1)); console.log('${archive}')`)
  await write(archive, 'built')
  await write(`${archive}.sig`, sign(null, Buffer.from('built'), privateKey).toString('base64'))
  await write('submarine-release.pub', publicKey.export({ type: 'spki', format: 'pem' }))
})
afterEach(() => rm(checkout, { recursive: true }))

/** Returns the agent that a host gets. With `node`, the host joins a cluster. */
function agentFor(node?: { raw: () => Promise<Response>; version?: string }) {
  const client = { raw: node?.raw, call: async () => ({ version: node?.version }) } as unknown as Client
  const show = (event: Progress) =>
    void (event.type === 'step' && event.detail && shown.push(render(event.detail)))
  return agentSource({ checkout }, '1.0.0', (_, job) => job(client)).use(
    { host, cluster: node && 'c1', show },
    async (bundles) => {
      const { file = '' } = bundles.get('linux-arm64') ?? {}
      return { file, content: await readFile(file, 'utf8') }
    },
  )
}

it("builds the agent for the host's architecture in a clone, and shows the progress", async () => {
  expect(await agentFor()).toMatchObject({ content: 'built' })
  expect(shown).toContain('Building the agent: --arch=arm64')
})

it('says why the build of the agent failed', async () => {
  await write('cli/pinned-node.js', `console.error('Install micromamba.'); process.exitCode = 1`)
  await expect(agentFor()).rejects.toThrow('Failed to build the agent: Install micromamba.')
})

it("gives a joining host the cluster's agent, and deletes the download", async () => {
  const { file, content } = await agentFor({ raw: async () => new Response('from the node') })
  expect(content).toBe('from the node')
  expect(existsSync(file)).toBe(false)
})

it('refuses a downloaded agent with the wrong digest', async () => {
  const raw = async () => new Response('damaged', { headers: { etag: '"00"' } })
  await expect(agentFor({ raw })).rejects.toThrow('signed digest')
})

it("uses the app's agent for another architecture only if the cluster has the same version", async () => {
  const raw = () => Promise.reject(new ProblemError('not_found', 'No agent.'))
  expect(await agentFor({ raw, version: '1.0.0' })).toMatchObject({ content: 'built' })
  await expect(agentFor({ raw, version: '0.9.0' })).rejects.toThrow('No agent.')
})
