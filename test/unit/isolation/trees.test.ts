import { Readable } from 'node:stream'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type Served, serve } from '../../../agent/http/testing/served.ts'
import { unusedUploads } from '../../../agent/state/storage/blobs.ts'
import { manifestOf } from '../../../agent/store/testing/trees.ts'
import type { Actor, ExperimentInput } from '../../../contract/index.ts'

const [ana, mallory] = ['ana', 'mallory'].map((name): Actor => ({ kind: 'user', name, role: 'member' })) as [
  Actor,
  Actor,
]
const stream = (text: string) => Readable.from([Buffer.from(text)])
let served: Served

beforeEach(async () => {
  served = await serve({ nodes: 2 })
  for (const name of ['ana', 'mallory']) served.world.addUser(name)
})
afterEach(() => served.close())

const submit = (actor: Actor, more: Partial<ExperimentInput>) =>
  served.services.experiments.create(actor, { name: 'x', command: 'true', ...more }, { dryRun: false })

describe('an uploaded tree', () => {
  async function upload() {
    const { sha256 } = await served.services.blobs.create(ana, stream('private'), {})
    const manifest = manifestOf([{ path: 'f', type: 'file', mode: 0o644, mtime_us: 0, bytes: 7, sha256 }])
    return {
      blob: sha256,
      manifest,
      tree: (await served.services.blobs.createTree(ana, stream(manifest))).sha256,
    }
  }

  test("a user cannot read another user's uploaded files by knowing their SHA-256 hashes", async () => {
    const { blobs } = served.services
    const { blob, manifest, tree } = await upload()
    expect([await blobs.missing(ana, [blob]), await blobs.missing(mallory, [blob])]).toEqual([[], [blob]])
    await expect(blobs.createTree(mallory, stream(manifest))).rejects.toMatchObject({ code: 'not_found' })
    await blobs.create(mallory, stream(manifest), {})
    for (const upload of [tree, blob])
      await expect(submit(mallory, { code: { upload } })).rejects.toMatchObject({ code: 'invalid_spec' })
    await submit(ana, { code: { upload: tree } })
  })

  test('an uploaded directory appears once in the list of unused uploads, not once for each file', async () => {
    const { tree } = await upload()
    expect(unusedUploads(served.world.log.state, '9999')).toEqual([tree])
  })
})

describe('outputs', () => {
  let task: string
  beforeEach(() => {
    task = served.world.submit('exp-a', { owner: 'ana', name: 'trained' })[0] ?? ''
    served.world.run('exp-a')
  })
  const sync = (files: Record<string, string>, more: object = {}) => {
    const { log } = served.world
    const replaces = log.state.tasks.get(task)?.artifacts?.sha256 ?? null
    const outputs = served.world.keep(files)
    log.propose(
      { type: 'task.synced', task, attempt: 1, node: 'node-1', outputs, replaces, ...more },
      { kind: 'system' },
    )
    return outputs.sha256
  }

  test("a job can use another job's output as input only if it exists and the user may read it", async () => {
    sync({ 'ckpt/model': 'weights' })
    const refusal = (message: RegExp) => ({
      errors: [{ pointer: '/inputs/0', message: expect.stringMatching(message) }],
    })
    await expect(submit(mallory, { inputs: ['exp-a:/in'] })).rejects.toMatchObject(refusal(/exp-a not found/))
    await expect(submit(ana, { inputs: ['trained/nope:/in'] })).rejects.toMatchObject(
      refusal(/no saved output nope yet/),
    )
    for (const bad of ['trained', 'trained/../x:/in', 'trained:/etc/x', 'trained:/in:rw'])
      await expect(submit(ana, { inputs: [bad] })).rejects.toMatchObject(refusal(/./))
    const { spec } = await submit(ana, { inputs: ['trained/ckpt/:/in'] })
    expect(spec.inputs).toEqual([{ experiment: 'exp-a', path: 'ckpt', target: '/in' }])
  })

  test('an input that names an experiment skips newer experiments of that name that have no outputs', async () => {
    sync({ model: 'weights' })
    const evaluation = { name: 'trained', inputs: ['trained/model:model'] }
    for (const _ of [1, 2, 3])
      expect((await submit(ana, evaluation)).spec.inputs?.[0]?.experiment).toBe('exp-a')
  })

  test("only the latest two versions of a running task's overwritten output file can be downloaded", async () => {
    const { artifacts } = served.services
    sync({ model: 'one' })
    const [{ sha256 } = {}] = (await artifacts.list(ana, 'exp-a', { page_size: 10 })).items
    sync({ model: 'second' })
    expect((await artifacts.file(ana, 'exp-a', task, 'model', sha256)).bytes).toBe(3)
    sync({ model: 'third' })
    await expect(artifacts.file(ana, 'exp-a', task, 'model', sha256)).rejects.toMatchObject({
      code: 'conflict',
    })
  })

  test("rejects an update of a task's outputs that is outdated or from the wrong attempt or node", () => {
    const current = sync({ model: 'new' })
    for (const stale of [{ replaces: null }, { attempt: 0 }, { node: 'node-2' }])
      expect(() => sync({ model: 'old' }, stale)).toThrow()
    expect(served.world.log.state.tasks.get(task)?.artifacts?.sha256).toBe(current)
  })

  test.each([
    [['node-1'], true],
    [['node-1', 'node-2'], false],
  ])(
    "retains a task's interim outputs until its final ones are replicated (nodes %j, retained: %s)",
    (holders, isRetained) => {
      const last = sync({ model: 'synced' })
      served.world.finish(task, { artifacts: { ...served.world.keep({ model: 'final' }), holders } })
      expect(served.world.log.state.tasks.get(task)?.artifacts?.previous?.sha256 === last).toBe(isRetained)
    },
  )
})
