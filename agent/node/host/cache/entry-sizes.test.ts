import { randomBytes } from 'node:crypto'
import { link, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import { expect, it, onTestFinished } from 'vitest'
import { linksOf } from './cache-entries.ts'
import { EntrySizes } from './entry-sizes.ts'

it('counts copied files, and a linked file once if it is not a replica', async () => {
  const MiB = 1024 ** 2
  const store = await mkdtemp(`${os.tmpdir()}/sizes-`)
  onTestFinished(() => rm(store, { recursive: true }))
  const entries = [`${store}/a`, `${store}/b`]
  await writeFile(`${store}/blob`, randomBytes(MiB))
  for (const entry of entries) {
    await mkdir(entry)
    await writeFile(`${entry}/copied`, randomBytes(MiB))
    await link(`${store}/blob`, `${entry}/linked`)
    await writeFile(linksOf(entry), `${JSON.stringify({ path: 'linked', sha256: 'a'.repeat(64) })}\n`)
  }
  const sizes = new EntrySizes()
  const total = (cached: number) =>
    sizes.total(entries, { cachedBytes: () => cached }, new AbortController().signal)
  expect((await total(0)) / MiB).toBeCloseTo(2, 0)
  expect((await total(MiB)) / MiB).toBeCloseTo(3, 0)
})
