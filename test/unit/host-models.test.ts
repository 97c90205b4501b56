import { execFileSync } from 'node:child_process'
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { admin } from '../../agent/api/testing/world.ts'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { PathReporter } from '../../agent/node/host/mounts/reporter.ts'
import type { PathResolver } from '../../agent/node/host/mounts/resolver.ts'
import { endpointOf } from '../../agent/state/resources/endpoints.ts'
import { storageParts } from '../../agent/state/storage/storage.ts'
import { hostModelSource } from '../../cli/serving/sources.ts'
import { type Actor, ContainerPolicy, parseSpec } from '../../contract/index.ts'
import { endpointKind } from '../../contract/kinds/endpoint.ts'
import { storageKind } from '../../contract/kinds/storage.ts'
import { specToInput } from '../../contract/workload/spec-to-input.ts'

const [ana, ben] = ['ana', 'ben'].map((name) => ({ kind: 'user', name, role: 'member' })) as [Actor, Actor]
const latest = { model: 'ana/net', version: 'latest' }
const snapshot = `models--org--net/snapshots/${'a'.repeat(40)}`

/** Stores the endpoint as an old row, without the editor of its alias. */
function forgetAliasEditor({ world: { log } }: Served): void {
  const row = endpointOf(log.state, 'ana/chat') ?? expect.unreachable()
  const revisions = row.status.revisions.map(({ template: { alias_by: _, ...template }, ...rest }) => ({
    ...rest,
    template,
  }))
  const resources = log.state.resources.set('endpoint:ana/chat', {
    ...row,
    status: { ...row.status, revisions },
  })
  log.state = { ...log.state, resources }
}

describe('a model on a host path', { timeout: 60_000 }, () => {
  let served: Served
  let root: string

  /** In the script, `put` creates files. */
  const sh = (script: string) =>
    execFileSync(
      'sh',
      [
        '-ec',
        `umask 022; chmod 755 .; put() { for f; do mkdir -p "$(dirname "$f")"; echo GGUF > "$f"; done; }; ${script}`,
      ],
      { cwd: root },
    )
  const register = (name: string, model = 'net') =>
    served.services.models.register(ana, model, { from: { url: `${root}/${name}` } })
  const files = async () =>
    (await served.services.models.files(ana, latest, { page_size: 100 })).items.map((one) => one.path)
  const deploy = (actor: Actor, model: string, more: object = { command: ['serve'] }) =>
    served.services.endpoints.put(
      actor,
      'ana/chat',
      endpointKind.input.parse({ model, environment: { image: 'server' }, ...more }),
    )
  const submit = (actor: Actor) =>
    served.services.experiments.create(
      actor,
      { name: 'x', command: 'true', models: ['ana/net'] },
      { dryRun: false },
    )
  const share = (kind: 'model' | 'endpoint', name: string) =>
    served.services
      .resources(kind)
      .share(ana, name, { visibility: 'private', shares: [{ with: 'user:ben', level: 'write' }] })

  beforeEach(async () => {
    served = await serve({ nodes: 1 })
    served.world.report('node-1', { runtimes: ['docker'] })
    for (const name of ['ana', 'ben']) served.world.addUser(name)
    root = await mkdtemp(path.join(tmpdir(), 'host-models-'))
    const policy = ContainerPolicy.parse({ mounts: [{ path: root, for: ['user:ana'] }] })
    await served.services.policy.set(admin, policy)
  })
  afterEach(() => Promise.all([served.close(), rm(root, { recursive: true })]))

  test('includes the shards and the projector of a GGUF file, but no other model', async () => {
    sh('put m/a-00001-of-00002.gguf m/a-00002-of-00002.gguf m/mmproj-a.gguf m/b.gguf m/mmproj-b.gguf')
    await expect(register('m')).rejects.toThrow('2 GGUF models: a-00001-of-00002.gguf, b.gguf')
    expect(await register('m/a-00002-of-00002.gguf')).toMatchObject({ file: 'a-00001-of-00002.gguf' })
    expect(await files()).toEqual(['a-00001-of-00002.gguf', 'a-00002-of-00002.gguf', 'mmproj-a.gguf'])
    sh(`put ${snapshot}/Q8_0/a.gguf ${snapshot}/mmproj-F16.gguf`)
    await register(`${snapshot}/Q8_0/a.gguf`)
    expect(await files()).toEqual(['Q8_0/a.gguf', 'mmproj-F16.gguf'])
  })

  // https://github.com/modelscope/modelscope/issues/1638
  test('follows an absolute symlink to its directory, as ModelScope writes it', async () => {
    sh(`put Qwen2___5/a Qwen2___5/b Qwen2___5/.msc; ln -s ${root}/Qwen2___5 Qwen2.5`)
    await register('Qwen2.5')
    expect(await files()).toEqual(['a', 'b'])
  })

  test.each([
    ['mkfifo m', 'm is a special file'],
    ['put m/a; ln -s /etc/passwd m/README.md', 'README.md goes through a symlink that leaves'],
    ['put m/a; ln -s gone m/b', 'm/b does not exist'],
    ['mkdir m; cd m; touch $(seq 501)', 'more than 500 files'],
  ])('is refused after `%s`', async (script, error) => {
    sh(script)
    await expect(register('m')).rejects.toThrow(error)
  })

  test('needs a new version when its weights or their symlinks change, but not its logs', async () => {
    sh('put a b m/train.log; touch -r a b; ln -s ../a m/weights')
    await register('m')
    expect(await register('m')).toMatchObject({ version: 1 })
    sh('echo more >> m/train.log; put m/new')
    await deploy(ana, 'net')
    for (const change of ['ln -sf ../b m/weights', 'ln -sf ../a m/weights; touch -d 2020-01-01 a']) {
      sh(change)
      await expect(deploy(ana, 'net')).rejects.toThrow('m/weights has changed since the model was registered')
    }
    expect(await register('m')).toMatchObject({ version: 2 })
  })

  test('resolves an nfs:// URL through its storage', async () => {
    sh('put m/a m/b')
    await served.services
      .resources('storage')
      .put(ana, 'lab', storageKind.input.parse({ type: 'nfs', url: root }))
    const { source } = await served.services.models.register(ana, 'net', { from: { url: 'nfs://lab/m' } })
    expect(source).toMatchObject({ kind: 'host', path: `${root}/m` })
  })

  test('takes no storage, and stays on the host when it is deleted', async () => {
    sh('put m/a m/b; truncate -s 1G m/a')
    expect(await register('m')).toMatchObject({ bytes: 1024 ** 3 + 5, files: 2 })
    const { models } = served.services
    expect(storageParts(served.world.log.state, 'ana').models).toBeLessThan(1000)
    expect(await models.download(ana, latest, 'b')).toMatchObject({ bytes: 5 })
    await expect(models.download(ana, latest)).rejects.toThrow('the cluster has no copy')
    await models.delete(ana, latest, { permanent: true })
    expect(await readdir(`${root}/m`)).toEqual(['a', 'b'])
  })

  test('gives the users that it is shared with no access that the policy denies', async () => {
    sh('put m/a m/b')
    await register('m')
    await share('model', 'net')
    expect(parseSpec(specToInput((await submit(ana)).spec))).not.toHaveProperty('errors')
    await expect(submit(ben)).rejects.toThrow('does not allow ben')
    await expect(served.services.models.download(ben, latest, 'a')).rejects.toThrow('does not allow ben')
    await deploy(ana, 'net', { model: undefined, command: ['serve'] })
    await share('endpoint', 'chat')
    await expect(deploy(ben, 'ana/net')).rejects.toThrow('Only ana can add a model on a host path')
  })

  test.each(['an old row', 'a new row'])(
    'is not deployed by an alias that an editor chose in %s',
    async (version) => {
      const { models } = served.services
      const tree = { sha256: 'a', files: 1, bytes: 1, stored: 1, holders: ['node-1'], as_of: '' }
      const content = { tree, digest: 'a', format: 'other', file: null, source: { kind: 'upload' } } as const
      served.world.log.propose(
        { type: 'model.register', id: 'ana/net', content, fields: { aliases: ['best'] } },
        ana,
      )
      await share('model', 'net')
      await deploy(ana, 'net@1')
      await share('endpoint', 'chat')
      await deploy(ben, 'ana/net@best')
      await deploy(ben, 'ana/net@best', { command: ['cat', '{model}'] })
      if (version === 'an old row') forgetAliasEditor(served)
      const moveTo = async (name: string) => {
        sh(`put ${name}`)
        await models.register(ana, 'net', { from: { url: `${root}/${name}` }, aliases: ['best'] })
        served.world.log.propose({ type: 'endpoint.follow', id: 'ana/chat' }, { kind: 'system' })
        return endpointOf(served.world.log.state, 'ana/chat')?.status.revisions.at(-1)?.refused
      }
      expect(await moveTo('a')).toContain('Only ana can add a model on a host path')
      await expect(deploy(ben, 'ana/net@2')).rejects.toThrow('Only ana can add')
      await deploy(ana, 'net@best')
      await deploy(ben, 'ana/net@best', { command: ['other'] })
      expect(await moveTo('b')).toBeUndefined()
    },
  )

  test('is deployed by the alias of an old row once the owner has repeated it, which restarts nothing', async () => {
    const { log } = served.world
    const moveTo = (name: string) =>
      served.services.models.register(ana, 'net', { from: { url: `${root}/${name}` }, aliases: ['best'] })
    sh('put a b')
    await moveTo('a')
    await deploy(ana, 'net@best')
    forgetAliasEditor(served)
    await deploy(ana, 'net@best')
    await moveTo('b')
    log.propose({ type: 'endpoint.follow', id: 'ana/chat' }, { kind: 'system' })
    const revisions = endpointOf(log.state, 'ana/chat')?.status.revisions
    expect(revisions?.map(({ refused, model }) => refused ?? model?.version)).toEqual([1, 2])
  })

  test("does not delay a node's report of other paths while its files are compared", async () => {
    sh('put m/a m/b')
    await register('m')
    await submit(ana)
    const { cluster, blobs } = served.world.deps()
    const compared = Promise.withResolvers<void>()
    const resolve: PathResolver['resolve'] = async (requests) => {
      if (requests.some(({ model }) => model)) await compared.promise
      return requests.map(() => ({ status: 'found' }))
    }
    const reporter = new PathReporter({
      cluster,
      blobs,
      resolver: { resolve },
      log: { debug: () => undefined },
    })
    const reported = () => Object.keys(cluster.state().nodes.get('node-1')?.paths ?? {})
    reporter.start()
    await expect.poll(reported, { timeout: 10_000 }).toEqual([`:${root}`])
    compared.resolve()
    await expect.poll(reported, { timeout: 10_000 }).toHaveLength(2)
    await reporter.stop()
  })

  test('is the base of an adapter that names its path', async () => {
    sh(`put base/model.safetensors base/tokenizer.json lora/adapter_model.safetensors lora/checkpoint-1/optimizer.pt
      echo '{"model_type": "llama", "architectures": ["LlamaForCausalLM"]}' > base/config.json
      echo '{"peft_type": "LORA", "base_model_name_or_path": "${root}/base"}' > lora/adapter_config.json`)
    await register('base', 'base')
    expect(await register('lora')).toMatchObject({ files: 2 })
    expect(JSON.stringify(await deploy(ana, 'net', { runtime: 'transformers' }))).toContain('ana/base@1')
  })
})

test.each([
  [`/hub/${snapshot}/`, 'net'],
  ['/data/qwen2.5-7b', 'qwen2.5-7b'],
  ['nfs://lab/net-00001-of-00002.gguf', 'net'],
])('names the model at %s %s', (url, name) => expect(hostModelSource({ url }).name).toBe(name))
