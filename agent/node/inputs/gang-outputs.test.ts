// Ranks save and restore real directories here. test/cluster/right-files.test.ts does the same with agents.
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { StoredTree } from '../../state/state.ts'
import { removeTree } from '../../store/disk.ts'
import { Rig } from '../../store/testing/rig.ts'
import { readManifest } from '../../store/trees/manifest.ts'
import { restoreTree } from '../../store/trees/restore.ts'
import { type SaveOptions, saveTree } from '../../store/trees/save.ts'
import { listTree } from '../../store/trees/walk.ts'
import { fileJobs, filesAtStart, listFiles } from '../testing/file-steps.ts'
import { splitUnion } from './gang-outputs.ts'
import type { Inheritance } from './restore.ts'

const signal = new AbortController().signal
let rig: Rig
let root: string

beforeAll(async () => {
  rig = await Rig.start('a')
  root = mkdtempSync(path.join(tmpdir(), 'ranks-'))
})
afterAll(async () => {
  await rig.stop()
  await removeTree(root)
})

/** Lets the clock of the file system advance, which has steps of up to 10 ms. */
const tick = () => delay(11)

/** The ranks of a gang, with the trees that they have saved. */
class Gang {
  readonly trees: (StoredTree | undefined)[]
  warnings: unknown[] = []
  #boundary = 0
  #ranks: Awaited<ReturnType<Gang['restore']>>[] = []

  constructor(size: number) {
    this.trees = Array.from({ length: size })
  }

  async start(uploaded = ''): Promise<void> {
    this.#boundary = 1000 * (Date.now() + 1)
    await tick()
    this.warnings = []
    this.#ranks = await Promise.all(this.trees.map((_, rank) => this.restore(rank, uploaded)))
  }

  async restore(rank: number, uploaded: string) {
    const { blobs, space } = rig.agent('a')
    const directory = mkdtempSync(path.join(root, 'rank-'))
    mkdirSync(path.join(directory, 'code'))
    if (uploaded) execFileSync('sh', ['-ec', uploaded], { cwd: path.join(directory, 'code') })
    const all = this.trees.map((tree): Inheritance | undefined => tree && { attempt: 1, tree })
    const [first, ...others] = all.filter((_, at) => at !== rank).filter((one) => !!one)
    const parts = first ? await splitUnion([first, ...others], all[rank], blobs) : { own: all[rank] }
    const write = async ({ tree }: Inheritance) =>
      restoreTree(tree.entries?.() ?? readManifest(blobs, tree), directory, {
        blobs,
        space,
        holders: [],
        signal,
      })
    if ('peers' in parts) await write(parts.peers)
    if ('peers' in parts && parts.warning) this.warnings.push(parts.warning.args)
    const baseline = await Array.fromAsync(listTree(directory, { signal }))
    if (parts.own) await write(parts.own)
    await tick()
    const as_of = new Date().toISOString()
    await tick()
    const entries = () => ReadableStream.from(baseline)
    return { directory, baseline: { entries, as_of }, previous: parts.own && { ...parts.own.tree, as_of } }
  }

  async run(rank: number, command: string): Promise<string> {
    const cwd = path.join(this.#ranks[rank]?.directory ?? '', 'code')
    const output = execFileSync('sh', ['-ec', command], { cwd, encoding: 'utf8' })
    await tick()
    return output
  }

  async save(ranks = [...this.trees.keys()], options: Partial<SaveOptions> = {}): Promise<void> {
    for (const rank of ranks) {
      const { directory, ...state } = this.#ranks[rank]!
      const common = { ...rig.agent('a'), scratch: root, budget: Infinity, stableMs: 0, signal }
      const { tree } = await saveTree(directory, {
        ...common,
        ...state,
        boundary: this.#boundary,
        ...options,
      })
      this.trees[rank] = this.#ranks[rank]!.previous = tree
    }
  }

  /** Starts the next attempt, and returns its files. All ranks must have the same ones. */
  async next(uploaded?: string): Promise<string> {
    await this.start(uploaded)
    const listings = await Promise.all(this.trees.map((_, rank) => this.run(rank, listFiles)))
    expect(new Set(listings).size, listings.join('---\n')).toBe(1)
    return listings[0] ?? ''
  }
}

it('gives every rank the files of a plain directory after each attempt', { timeout: 600_000 }, async () => {
  const jobs = fc.integer({ min: 2, max: 4 }).chain((tasks) => fileJobs('ranks', tasks))
  const property = fc.property(jobs, async (job) => {
    const gang = new Gang(job.tasks)
    await gang.start()
    for (const [attempt, steps] of job.attempts.entries()) {
      for (const { task, command } of steps) await gang.run(task, command)
      await gang.save()
      expect(await gang.next()).toBe(filesAtStart(root, job, attempt + 1, 0))
    }
  })
  // FILE_JOBS=N tries N new jobs. Shrinking a failure would take longer than the timeout, and hide the seed.
  const numRuns = Number(process.env['FILE_JOBS'])
  await fc.assert(property, { endOnFailure: true, ...(numRuns ? { numRuns } : { numRuns: 10, seed: 1 }) })
})

it('retains both shards if each rank renames its own directory over the checkpoint', async () => {
  const gang = new Gang(2)
  await gang.start()
  for (const step of [1, 2, 3]) {
    for (const rank of [0, 1])
      await gang.run(rank, `mkdir tmp; echo ${step} > tmp/shard-${rank}; rm -rf ckpt; mv tmp ckpt`)
    await gang.save()
    expect(await gang.next()).toBe(`./ckpt/shard-0:${step}\n./ckpt/shard-1:${step}\n`)
  }
  expect(gang.warnings).toEqual([])
})

it("spares a peer's new file in a directory that a rank deletes, and names a file that both wrote", async () => {
  const gang = new Gang(2)
  await gang.start()
  await gang.run(1, 'mkdir ckpt; echo old > ckpt/old')
  await gang.save()
  await gang.start()
  await gang.run(1, 'echo new > ckpt/new; echo first > score')
  await gang.run(0, 'rm -r ckpt; echo second > score; touch -d 2001-01-01 score')
  await gang.save()
  expect(await gang.next()).toBe('./ckpt/new:new\n./score:second\n')
  expect(gang.warnings[0]).toEqual({ names: ['score'], count: 1 })
})

it("does not take a later chmod of the old file for a write that replaces a peer's new one", async () => {
  const gang = new Gang(2)
  await gang.start()
  await gang.run(0, 'echo old > best')
  await gang.run(1, 'echo old > last')
  await gang.save()
  await gang.start()
  await gang.run(0, 'echo new > best; echo new > last')
  await gang.run(1, 'chmod 600 best last')
  await gang.save()
  expect(await gang.next()).toBe('./best:new\n./last:new\n')
})

it('does not bring back a deleted file while its rank saves nothing, or an upload that all ranks deleted', async () => {
  const upload = 'echo code > uploaded'
  const gang = new Gang(2)
  await gang.start(upload)
  await gang.run(0, 'rm uploaded; echo 0 > own')
  await gang.run(1, 'rm uploaded; echo 1 > stale')
  await gang.save()
  await gang.start(upload)
  await gang.run(0, 'rm stale')
  for (const ranks of [[0], [0], [0, 1], [0, 1]]) {
    await gang.save(ranks)
    expect(await gang.next(upload)).toBe('./own:0\n')
  }
})

it('retains all shards of a deleted checkpoint in a sync that lacks the next one', async () => {
  const gang = new Gang(2)
  await gang.start()
  for (const rank of [0, 1]) await gang.run(rank, `mkdir step-1; echo ${rank} > step-1/shard-${rank}`)
  await gang.save()
  await gang.start()
  await gang.run(0, 'mkdir step-2; echo 0 > step-2/shard-0; rm -r step-1')
  await gang.save([0], { stableMs: 60_000, retainMs: 60_000 })
  expect(await gang.next()).toBe('./step-1/shard-0:0\n./step-1/shard-1:1\n')
})
