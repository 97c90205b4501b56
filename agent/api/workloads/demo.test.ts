import { utimes } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { Parser } from 'tar'
import { afterEach, beforeEach, expect, it } from 'vitest'
import type { Actor } from '../../../contract/index.ts'
import { createServices } from '../index.ts'
import { layerOf, savedArchive } from '../testing/image-archives.ts'
import { admin, World } from '../testing/world.ts'
import { shippedFiles } from '../../daemon/shipped-files.ts'

let world: World
let made: number
beforeEach(async () => {
  world = await World.create(3)
  made = 0
})
afterEach(() => world.close())

const services = () =>
  createServices(
    world.deps(undefined, {
      openBaseImage: async () => {
        made++
        const archive = savedArchive([{ layers: [layerOf('python')], names: ['submarine-demo:latest'] }])
        return { language: 'python', archive: Readable.from([archive]) }
      },
    }),
  )

/** The names in the code that an experiment was given. */
async function codeOf(sha256: string): Promise<string[]> {
  const names: string[] = []
  const parser = new Parser({ onReadEntry: (entry) => (names.push(entry.path), entry.resume()) })
  for await (const part of world.blobs.read(sha256).pipe(createGunzip())) parser.write(part as Buffer)
  return names
}

it('makes the image once, for all who ask, and sends the code in its language', async () => {
  const all = services()
  const [first, second] = await Promise.all([all.demo.run(admin), all.demo.run(admin)])
  const third = await all.demo.run(admin)
  expect(made).toBe(1)
  expect(new Set([first.id, second.id, third.id]).size).toBe(3)
  const { name, roles, code } = first.spec
  expect({ name, roles }).toMatchObject({
    name: 'penguins',
    roles: { worker: { command: ['python3', 'train.py'], image: 'submarine-demo:python' } },
  })
  expect(await codeOf(code?.upload ?? '')).toEqual(['train.py', 'penguins.csv'])
  await all.close()
})

it('recognizes a retry although the files have other times, as on another host', async () => {
  const all = services()
  const { id } = await all.demo.run(admin, 'key')
  await utimes(`${shippedFiles.demo}/penguins.csv`, new Date(), new Date())
  expect(await all.demo.run(admin, 'key')).toMatchObject({ id })
  await all.close()
})

it('needs no image where tasks run as processes', async () => {
  for (const node of world.cluster.state().nodes.keys()) world.report(node, { runtimes: ['process'] })
  const all = services()
  const { spec } = await all.demo.run(admin)
  expect(spec.roles['worker']?.command).toEqual([process.execPath, 'train.mjs'])
  expect(made).toBe(0)
  await all.close()
})

it('makes nothing for those who may not bring an image', async () => {
  const all = services()
  const narrow: Actor = { kind: 'user', name: 'ana', role: 'member', scopes: ['experiment:*'] }
  await expect(all.demo.run(narrow)).rejects.toMatchObject({ code: 'forbidden' })
  expect(made).toBe(0)
  await all.close()
})
