import { expect, onTestFinished, test, vi } from 'vitest'
import { admin, World } from '../../api/testing/world.ts'
import { retentionOf } from '../../state/deletion/retention.ts'
import { uploadsByUser } from '../../state/storage/storage-totals.ts'
import { ContentIndex } from '../quota/content-index.ts'
import { oldJob, openArchive } from '../testing/archive.ts'
import { diskUsage } from './disk-usage.ts'
import { type Condition, RepairQueue } from './repair-queue.ts'
import { planRetention } from './retention.ts'

test.each([50, 500])(
  'routine work decodes the same few records of an archive of %i',
  { timeout: 60_000 },
  async (count) => {
    const world = await World.create(3)
    onTestFinished(() => world.close())
    const store = await openArchive()
    for (let n = 1; n < count; n++) store.change(oldJob(n))
    store.change(oldJob(0, { holders: [] }))
    await store.flush()
    vi.spyOn(world.cluster, 'archive').mockImplementation(store.read)
    const scans = vi.spyOn(store.db.archive, 'newestFirst')
    const reads = vi.spyOn(store.db.archive, 'getMany')
    const decoded = () => reads.mock.calls.splice(0).flatMap(([orders]) => orders).length
    const deps = world.deps()
    const queue = (second: Condition) =>
      new RepairQueue(
        deps,
        new Map([
          ['node-1', 'ready'],
          ['node-2', second],
          ['node-3', 'ready'],
        ]),
        new Set(),
      )

    expect(await Array.fromAsync(queue('ready'))).toEqual([])
    expect((await diskUsage(deps, () => true)).user).toMatchObject([
      { name: 'ana', bytes: 20 * count, disk_bytes: 40 * (count - 1) },
    ])
    await ContentIndex.of(deps).snapshot()
    expect(decoded()).toBe(0)

    expect(await deps.replication.read()).toMatchObject({
      total: { items: 2 * count, bytes: 20 * count },
      unavailable_examples: [{ id: 'job0-worker-0' }, { id: 'job0-worker-0' }],
    })
    expect(decoded()).toBe(1)

    const repairs = queue('lost')[Symbol.asyncIterator]()
    expect((await repairs.next()).value).toMatchObject({ staying: ['node-1'], free: ['node-3'] })
    expect(decoded()).toBe(16)
    expect(await Array.fromAsync(repairs)).toHaveLength(2 * (count - 1) - 1)
    expect(decoded()).toBe(count - 17)

    const expired = async (max_size: number) => {
      const rules = retentionOf(world.log.state, { logs: { max_age: 10 * 86_400, max_size } })
      return (await planRetention(deps, rules, Date.UTC(2020, 0, 11, 0, 2))).map(({ id }) => id)
    }
    expect(await expired(10 * count)).toEqual(['job0', 'job1'])
    expect(decoded()).toBe(2)
    expect(await expired(10 * (count - 3))).toEqual(['job0', 'job1', 'job2'])
    expect(scans).not.toHaveBeenCalled()
  },
)

test('a quota measurement reads old small code only while its job is in the trash', async () => {
  const world = await World.create(2)
  onTestFinished(() => world.close())
  const store = await openArchive()
  const [old = '', trashed = '', large = ''] = ['a', 'b', 'c'].map((digit) => digit.repeat(64))
  const { workload, tasks } = oldJob(0)
  const spec = { ...workload.spec, code: { upload: trashed } }
  store.change({ tasks, workload: { ...workload, spec, trashed: workload.id } })
  vi.spyOn(world.cluster, 'archive').mockImplementation(store.read)
  const upload = (sha256: string, bytes: number) =>
    world.log.propose({ type: 'blob.create', sha256, bytes, holders: ['node-1'], by: 'user:ana' }, admin)
  const index = ContentIndex.of(world.deps())
  const measured = async () =>
    (await index.snapshot()).holdings.flatMap(({ source, id }) => (source === 'upload' ? id : [])).sort()
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.UTC(2020, 0))
  onTestFinished(() => now.mockRestore())

  upload(trashed, 100)
  expect(await measured()).toEqual([trashed])
  upload(old, 100)
  expect(await measured()).toEqual([old, trashed])
  now.mockReturnValue(Date.UTC(2100, 0))
  upload(large, 2 ** 20)
  expect(await measured()).toEqual([trashed, large])
  expect(uploadsByUser(world.log.state).get('ana')).toBe(200 + 2 ** 20)
})
