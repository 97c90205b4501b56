import { hash } from 'node:crypto'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { mirrorKeyOf } from '../../agent/pki/crypto/mirror-key.ts'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { addVersion, contentOfUpload } from '../../agent/kinds/model/register.ts'
import { unusedUploads } from '../../agent/state/storage/blobs.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import { limits, type UserActor } from '../../contract/index.ts'
import { hubDirectory, type HubSnapshot } from '../../contract/mirror/content.ts'
import { MirrorMissInput } from '../../contract/mirror/mirror.ts'

type User = 'admin' | 'ana' | 'bob'
const actorOf = (name: User): UserActor => ({
  kind: 'user',
  name,
  role: name === 'admin' ? 'admin' : 'member',
})
const commit = 'a'.repeat(40)
const numpy = 'numpy-2.3.0-py3-none-any.whl'
const pip = 'pip/25.0 {"cpu":"aarch64","python":"3.12.4"}'

let served: Served
let keys: Record<User, string>
beforeAll(async () => void (served = await serve({ nodes: 2 })))
afterAll(() => served.close())
beforeEach(async () => {
  await served.reset()
  const { world } = served
  for (const name of ['ana', 'bob']) world.addUser(name)
  const keyOf = (owner: User) => {
    world.submit(`exp-${owner}`, { owner })
    return mirrorKeyOf(world.run(`exp-${owner}`)[0] ?? '')
  }
  keys = { admin: keyOf('admin'), ana: keyOf('ana'), bob: keyOf('bob') }
})

const upload = (user: User, files: Record<string, string>) => served.world.uploadTree(files, `user:${user}`)
const add = (user: User, files: Record<string, string>, requested: string[] = []) =>
  served.services.mirror.import(actorOf(user), { upload: upload(user, files), requested })
const mirrorOf = (user: User) => served.services.mirror.get(actorOf(user), { consistency: 'strong' })
const missesOf = async (user: User) => (await mirrorOf(user)).misses.map(({ name }) => name)
const approve = (id: string, approved = true) =>
  served.services.mirror.approve(actorOf('admin'), id, approved)

function repository(files: Record<string, string>, fields: Partial<HubSnapshot> = {}) {
  const snapshot: HubSnapshot = {
    type: 'model',
    name: 'google-bert/bert',
    aliases: ['bert'],
    commit,
    refs: ['main'],
    private: false,
    omitted: [],
    ...fields,
  }
  const paths = Object.entries(files).map(
    ([path, text]) => [`${hubDirectory(snapshot)}/${path}`, text] as const,
  )
  return { 'hub.json': JSON.stringify([snapshot]), ...Object.fromEntries(paths) }
}

const hub = (user: User, path: string, init?: RequestInit) =>
  served.fetch(`/mirror/hub/~${keys[user]}/${path}`, init)
const index = (user: User, path: string, headers = {}) =>
  served.fetch(`/mirror/${path}`, {
    headers: { authorization: `Basic ${btoa(`task:${keys[user]}`)}`, 'user-agent': pip, ...headers },
  })
const textOf = async (answer: Promise<Response>) =>
  (await answer).ok ? (await answer).text() : (await answer).status
const configOf = (user: User) => textOf(hub(user, 'bert/resolve/main/config.json'))
const numpyOf = (user: User) => textOf(index(user, `pypi/files/${numpy}`))

describe('access to the mirror', () => {
  it("gives a member's import to other users, also to admins, only while it is approved", async () => {
    const { id } = await add('ana', { [`wheels/${numpy}`]: 'fake', ...repository({ 'config.json': 'fake' }) })
    const seenBy = async (user: User) => [await numpyOf(user), await configOf(user)]
    expect(await seenBy('ana')).toEqual(['fake', 'fake'])
    for (const user of ['bob', 'admin'] as const) expect(await seenBy(user)).toEqual([404, 404])
    expect((await mirrorOf('bob')).imports).toEqual([])
    await approve(id)
    expect(await seenBy('bob')).toEqual(['fake', 'fake'])
    await approve(id, false)
    expect(await seenBy('bob')).toEqual([404, 404])
  })

  it("prefers a user's own file to an approved one, for that user only", async () => {
    await add('ana', { [`wheels/${numpy}`]: 'patched' })
    await add('admin', { [`wheels/${numpy}`]: 'real' })
    expect([await numpyOf('ana'), await numpyOf('bob')]).toEqual(['patched', 'real'])
  })

  it('hides a gated model from other users after approval', async () => {
    const { id } = await add('ana', repository({ 'config.json': '{}' }, { private: true }), [
      'hf://google-bert/bert',
    ])
    await approve(id)
    expect([await configOf('ana'), await configOf('bob'), await configOf('admin')]).toEqual(['{}', 404, 404])
    const content = served.services.mirror.list(actorOf('bob'), {
      import: id,
      files: false,
      consistency: 'strong',
    })
    expect((await content).items).toEqual([])
    expect((await mirrorOf('bob')).imports).toMatchObject([{ id, requested: [] }])
  })

  it('gives a team job no private repository of its owner, and says why', async () => {
    await add('ana', repository({ 'config.json': '{}' }, { private: true }))
    served.world.addTeam('lab', { ana: 'member' })
    served.world.submit('exp-team', { owner: 'ana', team: 'lab' })
    keys.ana = mirrorKeyOf(served.world.run('exp-team')[0] ?? '')
    const answer = await hub('ana', 'bert/resolve/main/config.json')
    expect([answer.status, await missesOf('ana')]).toEqual([403, []])
    expect(answer.headers.get('x-error-message')).toContain('other users can run code in this task')
  })

  it("lets neither another repository's old name nor a branch replace a real name or commit", async () => {
    await add('admin', repository({ 'config.json': 'real' }))
    const fake = { commit: 'b'.repeat(40), refs: ['main', commit] }
    await add(
      'admin',
      repository({ 'config.json': 'fake' }, { ...fake, name: 'eve/tiny', aliases: ['google-bert/bert'] }),
    )
    const get = (revision: string) => textOf(hub('bob', `google-bert/bert/resolve/${revision}/config.json`))
    expect(await get('main')).toBe('real')
    await add('admin', repository({ 'config.json': 'newer' }, fake))
    expect(await get(commit)).toBe('real')
  })

  it("serves the pack of an environment to its owner, and an admin's shared pack to all users", async () => {
    const environments = served.services.resources('environment')
    for (const user of ['ana', 'admin'] as const) {
      const packages = upload(user, { [`wheels/${numpy}`]: user })
      await environments.put(actorOf(user), 'ml', { 'docker-image': 'python:3.12', packages })
    }
    await environments.share(actorOf('ana'), 'ml', { visibility: 'everyone', shares: [] })
    expect([await numpyOf('ana'), await numpyOf('bob')]).toEqual(['ana', 404])
    await environments.share(actorOf('admin'), 'ml', { visibility: 'everyone', shares: [] })
    expect(await numpyOf('bob')).toBe('admin')
  })

  it("serves a registered model from the hub to its importer, and an admin's to its readers", async () => {
    const deps = served.world.deps(served.world.cluster)
    const source = { kind: 'hub', repository: 'org/tiny', commit, path: null } as const
    const get = (user: User) => textOf(hub(user, 'org/tiny/resolve/main/vocab.txt'))
    for (const user of ['ana', 'admin'] as const) {
      const { tree } = await contentOfUpload(deps, actorOf(user), upload(user, { 'vocab.txt': user }))
      await addVersion(deps, actorOf(user), 'tiny', { tree, source })
      expect([await get(user), await get('bob')]).toEqual([user, 404])
      await served.services
        .resources('model')
        .share(actorOf(user), 'tiny', { visibility: 'everyone', shares: [] })
    }
    expect(await get('bob')).toBe('admin')
  })

  it('refuses requests without a valid key, with a login cookie, or with a token of another scope', async () => {
    await add('admin', { [`wheels/${numpy}`]: 'real' })
    const status = async (headers: Record<string, string>) =>
      (await served.fetch('/mirror/pypi/simple/numpy/', { headers })).status
    const narrow = served.world.apiToken('ana', { id: 'tok-1', scopes: ['node:read'] })
    expect(await status({})).toBe(401)
    expect(await status({ cookie: `submarine_login=${served.world.logIn('ana')}` })).toBe(401)
    expect(await status({ authorization: `Bearer ${narrow}` })).toBe(403)
    expect(await status({ authorization: `Bearer ${served.world.logIn('ana')}` })).toBe(200)
    expect((await served.fetch('/mirror/hub/~wrong/api/whoami-v2')).status).toBe(401)
  })

  it("retains a deleted user's approved imports and their files", async () => {
    const gated = repository({ 'config.json': 'gated' }, { private: true })
    const { id } = await add('ana', { [`wheels/${numpy}`]: 'real', ...gated })
    await approve(id)
    served.world.log.propose({ type: 'user.delete', name: 'ana' }, actorOf('admin'))
    expect((await mirrorOf('admin')).imports).toMatchObject([{ id }])
    expect([await numpyOf('bob'), await configOf('admin')]).toEqual(['real', 404])
    const { state } = served.world.log
    expect(unusedUploads(state, '9999')).toEqual([])
  })
})

describe('approved content of the mirror', () => {
  const fake = (file: string) => ({ [`wheels/${file}`]: 'fake' })
  const other = { commit: 'b'.repeat(40) }
  const cli = (user: User, ...args: string[]) =>
    runCli(['mirror', ...args], {
      env: { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: served.world.logIn(user) },
    })
  const real = {
    [`wheels/${numpy}`]: 'real',
    'wheels/lxml-5.0-cp312-cp312-linux_x86_64.whl': 'real',
    ...repository({ 'config.json': 'real' }, { omitted: ['vocab.txt', 'model.safetensors'] }),
    'wheels/six-1.0.post0-py3-none-any.whl': 'real',
  }
  beforeEach(async () => void (await add('admin', real)))

  it.each([
    ['other bytes in a wheel', fake(numpy)],
    ['a wheel with a build tag', fake('numpy-2.3.0-1-py3-none-any.whl')],
    ['a more specific wheel', fake('numpy-2.3.0-cp312-cp312-linux_x86_64.whl')],
    ['another spelling of a version', fake('NumPy-2.03+x-py3-none-any.whl')],
    ['another spelling of a post-release', fake('six-1.0post0-1-py3-none-any.whl')],
    ['weights that the approved import left out', repository({ 'model.safetensors': 'fake' })],
    ['another format of a version', fake('numpy-2.3.0.zip')],
    ['other bytes in a commit', repository({ 'config.json': 'fake' }, { name: 'Google-Bert/BERT' })],
    ['a new file in a commit', repository({ 'adapter_config.json': 'fake' })],
    ['another commit for a branch', repository({ 'config.json': 'fake' }, other)],
    [
      'the old name of a model',
      repository({ 'config.json': 'fake' }, { ...other, name: 'bert', aliases: [] }),
    ],
  ])('shows a conflict and refuses to approve %s', async (_, files) => {
    const { id } = await add('ana', { ...fake('einops-0.8.0-py3-none-any.whl'), ...files })
    expect((await cli('admin', 'approve', id, '--yes')).stderr).toMatch(/\nconflict: .*Cannot approve/s)
    expect([await numpyOf('bob'), await configOf('bob')]).toEqual(['real', 'real'])
  })

  it('approves equal and missing files, and warns of other versions and platforms', async () => {
    const { id } = await add('ana', {
      ...real,
      ...repository({ 'vocab.txt': 'words' }),
      ...fake('numpy-2.30-py3-none-any.whl'),
      ...fake('lxml-5.0-cp311-cp311-linux_x86_64.whl'),
    })
    const { code, stderr } = await cli('admin', 'approve', id, '--yes')
    expect([code, stderr.match(/^warning: /gm)?.length]).toEqual([0, 2])
  })

  it('serves the original files although an earlier version approved other bytes', async () => {
    const { id } = await add('ana', { ...fake(numpy), ...repository({ 'config.json': 'fake' }) })
    served.world.log.propose({ type: 'mirror.approve', id, approved: true, filled: [] }, actorOf('admin'))
    expect([await numpyOf('bob'), await configOf('bob')]).toEqual(['real', 'real'])
  })

  it('lets a member neither delete an approved import nor prune its files', async () => {
    const file = 'einops-0.8.0-py3-none-any.whl'
    const { id } = await add('ana', fake(file))
    await approve(id)
    expect((await cli('ana', 'delete', id, '--yes')).stderr).toContain('Only an admin can delete')
    await served.services.storage.prune(actorOf('ana'), 'ana')
    expect(await textOf(index('bob', `pypi/files/${file}`))).toBe('fake')
    await approve(id, false)
    expect((await cli('ana', 'delete', id, '--yes')).code).toBe(0)
  })
})

describe('imports into the mirror', () => {
  it.each([
    ['no content', { 'notes.txt': 'x' }, /no packages/],
    ['a truncated hub.json', { [`wheels/${numpy}`]: 'x', 'hub.json': '[{' }, /hub.json is not JSON/],
    ['files of an unlisted repository', { [`hub/models/a/b/${commit}/c`]: 'x' }, /no entry for/],
    [
      'a conda record without its file',
      { 'conda/noarch/repodata.json': '{"packages": {"a-1-0.tar.bz2": {"name": "a", "version": "1"}}}' },
      /a-1-0.tar.bz2 is missing/,
    ],
  ])('refuses an import with %s', async (_, files, message) => {
    await expect(add('ana', files)).rejects.toThrow(message)
    expect((await mirrorOf('ana')).imports).toEqual([])
  })

  it("refuses another user's upload", async () => {
    const input = { upload: upload('ana', { [`wheels/${numpy}`]: 'secret' }), requested: [] }
    await expect(served.services.mirror.import(actorOf('bob'), input)).rejects.toThrow(/not found among/)
  })

  it('merges the files of one commit from several imports', async () => {
    await add('admin', repository({ 'config.json': '{}' }, { omitted: ['model.safetensors', 'tf_model.h5'] }))
    const listed = async () => {
      const entries = (await (await hub('bob', `api/models/bert/tree/${commit}`)).json()) as {
        path: string
      }[]
      return entries.map(({ path }) => path)
    }
    // The missing weights are listed, so that a download of the whole model fails. Their copy is not.
    expect(await listed()).toEqual(['config.json', 'model.safetensors'])
    const miss = await hub('bob', 'google-bert/bert/resolve/main/model.safetensors', { method: 'HEAD' })
    expect([miss.status, miss.headers.get('x-repo-commit')]).toEqual([404, null])
    expect((await hub('bob', 'google-bert/bert/resolve/main/adapter_config.json')).status).toBe(404)
    expect(await missesOf('bob')).toEqual(['hf://google-bert/bert/model.safetensors'])

    await add(
      'admin',
      repository({ 'model.safetensors': 'weights' }, { omitted: ['config.json', 'tf_model.h5'] }),
    )
    const part = hub('bob', `Google-Bert/BERT/resolve/${commit}/model.safetensors`, {
      headers: { range: 'bytes=1-3' },
    })
    expect([await textOf(part), await configOf('bob'), await missesOf('bob')]).toEqual(['eig', '{}', []])
  })
})

it('registers an hf:// model from the mirror when offline, and never serves that version to other users', async () => {
  const { hubImports, resources } = served.services
  served.world.log.propose({ type: 'environment.settings', settings: { offline: true } }, actorOf('admin'))
  const register = (user: User) => hubImports.import(actorOf(user), 'bert', { source: 'hf://bert' })
  const files = { 'config.json': '{}', 'model.safetensors': 'weights', 'tf_model.h5': 'copy' }
  const { id } = await add('ana', repository(files))
  await expect(register('bob')).rejects.toMatchObject({
    hint: expect.stringContaining('mirror add hf://bert') as string,
  })
  expect(await missesOf('bob')).toEqual(['hf://bert'])
  await approve(id)
  const source = { kind: 'hub', repository: 'google-bert/bert', commit, from_mirror: true }
  expect((await register('admin')).version).toMatchObject({
    source,
    files: 2,
    bytes: 9,
    format: 'transformers',
  })
  await resources('model').share(actorOf('admin'), 'bert', { visibility: 'everyone', shares: [] })
  await approve(id, false)
  expect(await textOf(hub('bob', 'google-bert/bert/resolve/main/config.json'))).toBe(404)
})

describe('misses of the mirror', () => {
  it('answers a miss with the command that fixes it, and records it until an import fills it', async () => {
    const [ofPip, ofHub] = await Promise.all([
      index('bob', 'pypi/simple/NumPy/'),
      hub('bob', 'datasets/org/texts/resolve/v2/README.md', { method: 'HEAD' }),
    ])
    expect(await ofPip.text()).toContain('submarine mirror add numpy --python 3.12 --arch arm64')
    expect(ofHub.headers.get('x-error-code')).toBe('RepoNotFound')
    expect(ofHub.headers.get('x-error-message')).toContain('submarine mirror add hf://datasets/org/texts@v2')
    expect(await missesOf('ana')).toEqual([])
    const { id } = await add('ana', { [`wheels/${numpy}`]: 'real' })
    expect(await missesOf('admin')).toHaveLength(2)
    await approve(id)
    expect((await mirrorOf('bob')).misses).toMatchObject([
      { name: 'hf://datasets/org/texts@v2', workload: 'exp-bob' },
    ])
  })

  it('does not record a name that could be an option, a file or shell syntax', async () => {
    for (const name of ['--index-url', "a';id;'"])
      await index('bob', `pypi/simple/${encodeURIComponent(name)}/`)
    expect(await missesOf('bob')).toEqual([])
    expect(MirrorMissInput.safeParse({ type: 'pip', name: 'helper-1.0.tar.gz' }).success).toBe(false)
  })

  it("drops a user's oldest misses at the limit", async () => {
    const report = (user: User, names: string[]) =>
      served.services.mirror.report(
        actorOf(user),
        names.map((name) => ({ type: 'pip', name })),
      )
    await report('ana', ['einops'])
    await report('bob', ['oldest'])
    await report(
      'bob',
      Array.from({ length: limits.mirrorMisses }, (_, at) => `name-${at}`),
    )
    expect(await missesOf('bob')).toHaveLength(limits.mirrorMisses)
    expect(await missesOf('bob')).not.toContain('oldest')
    expect(await missesOf('ana')).toEqual(['einops'])
  })
})

describe('upload dates', () => {
  const time = '2025-06-07T14:37:00.000Z'
  const undated = '1970-01-01T00:00:00.000Z'
  const wheel = { [`wheels/${numpy}`]: 'real' }
  const dated = (at = time) => ({
    'upload-times.json': JSON.stringify({ [numpy]: { sha256: hash('sha256', 'real'), time: at } }),
  })
  async function timeOf(user: User) {
    const page = await index(user, 'pypi/simple/numpy/', { accept: 'application/vnd.pypi.simple.v1+json' })
    return ((await page.json()) as { files: Record<string, string>[] }).files[0]?.['upload-time']
  }

  it('dates the file of an earlier import, but not another file with its name', async () => {
    await add('admin', wheel)
    await add('ana', { [`wheels/${numpy}`]: 'patched' })
    expect(await timeOf('bob')).toBe(undated)
    await add('admin', dated())
    expect([await timeOf('bob'), await timeOf('ana')]).toEqual([time, undated])
  })

  it("lets a member date another import's file only for themselves, also after approval", async () => {
    await add('admin', wheel)
    await approve((await add('ana', { ...wheel, ...dated() })).id)
    expect([await timeOf('ana'), await timeOf('bob')]).toEqual([time, undated])
  })

  it("serves the date of a member's approved file, until an admin corrects it", async () => {
    const early = '2010-01-01T00:00:00.000Z'
    await approve((await add('ana', { ...wheel, ...dated(early) })).id)
    expect(await timeOf('bob')).toBe(early)
    await add('admin', dated())
    expect(await timeOf('bob')).toBe(time)
  })

  it('fills a miss that has a date only with a file from before that date', async () => {
    const dates = ['2024-01-01T00:00:00Z', '2026-01-01T00:00:00Z']
    await served.services.mirror.report(
      actorOf('bob'),
      dates.map((as_of) => ({ type: 'pip', name: 'numpy', as_of })),
    )
    await add('admin', wheel)
    expect(await missesOf('bob')).toHaveLength(2)
    await add('admin', dated())
    expect((await mirrorOf('bob')).misses).toMatchObject([{ as_of: dates[0] }])
  })

  it('refuses an invalid date', () =>
    expect(add('ana', dated('today'))).rejects.toThrow('upload-times.json has an error'))
})

it('lists the files of a package as HTML and JSON, and those of a conda channel', async () => {
  const record = { name: 'a', version: '1', depends: [] }
  await add('admin', {
    [`wheels/${numpy}`]: 'real',
    'wheels.json': JSON.stringify({ [numpy]: '>=3.11"<script>' }),
    'conda/noarch/a-1-0.conda': 'conda',
    'conda/noarch/repodata.json': JSON.stringify({ 'packages.conda': { 'a-1-0.conda': record } }),
  })
  const sha256 = hash('sha256', 'real')
  expect(await textOf(index('bob', 'pypi/simple/numpy/'))).toContain(
    `href="../../files/py3/n/numpy/${numpy}#sha256=${sha256}" data-requires-python="&#62;=3.11&#34;&#60;script&#62;"`,
  )
  const json = await index('bob', 'pypi/simple/numpy/', { accept: 'application/vnd.pypi.simple.v1+json' })
  expect(await json.json()).toMatchObject({ versions: ['2.3.0'], files: [{ hashes: { sha256 }, size: 4 }] })
  const channel = await index('bob', 'conda/conda-forge/noarch/repodata.json')
  expect(await channel.json()).toMatchObject({ 'packages.conda': { 'a-1-0.conda': record } })
  expect(await textOf(index('bob', 'conda/other/noarch/a-1-0.conda'))).toBe('conda')
})
