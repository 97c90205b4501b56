import { createHash, generateKeyPairSync, sign } from 'node:crypto'
import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { createClient } from '../../contract/api/client.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { fetchOffer, findOffer, type Installed } from './installer.ts'

const keys = generateKeyPairSync('ed25519')
const releaseKey = keys.publicKey.export({ type: 'spki', format: 'pem' }).toString()
const installed: Installed = { version: '0.1.0', platform: 'linux-x64', appImage: undefined, releaseKey }
const content: Record<string, string> = {
  'console_amd64.deb': 'a package',
  'console_x64.AppImage': 'an image',
  'agent.tar.gz': 'an agent',
}
const fileOf = (name: string) => ({
  name,
  kind: name.startsWith('agent') ? 'agent' : 'desktop',
  platform: 'linux-x64',
  bytes: (content[name] ?? '').length,
  sha256: createHash('sha256')
    .update(content[name] ?? '')
    .digest('hex'),
})

/** A double of a cluster's API that runs a version and keeps its release. */
function cluster(version = '0.2.0', changed: Record<string, string> = {}, signer = keys.privateKey) {
  const about = {
    format: 1,
    product: 'submarine-docker-cluster',
    version,
    upgrades_from: '0.1.0',
    state_level: 1,
  }
  const manifest = JSON.stringify({ ...about, files: Object.keys(content).map(fileOf) })
  const files: Record<string, string> = {
    ...content,
    'manifest.json': manifest,
    'manifest.json.sig': sign(null, Buffer.from(manifest), signer).toString('base64'),
    ...changed,
  }
  return createClient(async (url) => {
    if (url.endsWith('/version')) return Response.json({ version })
    const file = files[url.split('/').at(-1) ?? '']
    if (file !== undefined && url.includes(`/releases/${version}/`)) return new Response(file)
    const problem = new ProblemError('not_found')
    return Response.json(problem.toProblem(), { status: problem.status })
  })
}

let folder: string
beforeEach(async () => {
  folder = await mkdtemp(path.join(os.tmpdir(), 'submarine-installer-'))
})
afterEach(() => rm(folder, { recursive: true, force: true }))
const get = async (client: ReturnType<typeof cluster>, of = installed) => {
  const offer = await findOffer(client, of)
  if (!offer) throw new Error('nothing is offered')
  return fetchOffer(client, offer, of, folder, new AbortController().signal)
}

describe('the installer that the cluster has', () => {
  it('is the one for how the app is installed here, and is installed by one line', async () => {
    const file = path.join(folder, 'console_amd64.deb')
    expect(await get(cluster())).toEqual({ file, command: `sudo apt install ${file}` })
    expect(await readFile(file, 'utf8')).toBe('a package')
  })

  it('takes the place of an AppImage', async () => {
    const appImage = path.join(folder, 'my console.AppImage')
    await writeFile(appImage, 'the old one')
    expect(await get(cluster(), { ...installed, appImage })).toEqual({ file: appImage, command: undefined })
    expect(await readFile(appImage, 'utf8')).toBe('an image')
    expect((await stat(appImage)).mode & 0o777).toBe(0o755)
  })

  it.each<[string, ReturnType<typeof cluster>, Partial<Installed>]>([
    ['it is of the same version', cluster('0.1.0'), {}],
    ['it is older', cluster('0.0.9'), {}],
    ['it has none for this system', cluster(), { platform: 'linux-arm64' }],
    ['this app knows no key', cluster(), { releaseKey: undefined }],
  ])('is not offered when %s', async (_, client, other) => {
    expect(await findOffer(client, { ...installed, ...other })).toBeUndefined()
  })

  it('is refused when somebody else signed the release, or changed it since', async () => {
    await expect(get(cluster('0.2.0', {}, generateKeyPairSync('ed25519').privateKey))).rejects.toThrow(
      'not signed',
    )
    await expect(get(cluster('0.2.0', { 'manifest.json': '{}' }))).rejects.toThrow('not signed')
  })

  it.each(['another!', 'short', 'a package and more'])(
    'leaves nothing behind when it arrives as %j',
    async (text) => {
      await expect(get(cluster('0.2.0', { 'console_amd64.deb': text }))).rejects.toThrow(
        'does not match its signed checksum',
      )
      expect(await readdir(folder)).toEqual([])
    },
  )
})
