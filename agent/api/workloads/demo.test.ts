import { utimes } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { list } from 'tar'
import { afterEach, beforeEach, expect, it } from 'vitest'
import type { Actor } from '../../../contract/index.ts'
import { createServices } from '../../compose/services.ts'
import { layerOf, savedArchive } from '../testing/image-archives.ts'
import { admin, World } from '../testing/world.ts'
import { shippedFiles } from '../../daemon/shipped-files.ts'

let world: World
let builds: number
beforeEach(async () => {
  world = await World.create(3)
  builds = 0
})
afterEach(() => world.close())

const services = () =>
  createServices(
    world.deps(undefined, {
      openBaseImage: async () => {
        builds++
        const archive = savedArchive([{ layers: [layerOf('python')], names: ['submarine-demo:latest'] }])
        return { language: 'python', archive: Readable.from([archive]) }
      },
    }),
  )

/** Returns the file names in an experiment's uploaded code. */
async function codeOf(sha256: string): Promise<string[]> {
  const names: string[] = []
  await list({ input: world.blobs.read(sha256), onEntry: ({ path }) => void names.push(path) })
  return names
}

it("builds the demo job's image only once, and uploads the demo's Python code", async () => {
  const api = services()
  const [first, second] = await Promise.all([api.demo.run(admin), api.demo.run(admin)])
  const third = await api.demo.run(admin)
  expect(builds).toBe(1)
  expect(new Set([first.id, second.id, third.id]).size).toBe(3)
  const { name, roles, code } = first.spec
  expect({ name, roles }).toMatchObject({
    name: 'penguins',
    roles: { worker: { command: ['python3', 'train.py'], image: 'submarine-demo:python' } },
  })
  expect(await codeOf(code?.upload ?? '')).toEqual(['train.py', 'penguins.csv'])
  await api.close()
})

it('creates the demo experiment only once when the request is retried', async () => {
  const api = services()
  const { id } = await api.demo.run(admin, 'key')
  await utimes(`${shippedFiles.demo}/penguins.csv`, new Date(), new Date())
  expect(await api.demo.run(admin, 'key')).toMatchObject({ id })
  await api.close()
})

it('runs the demo job without an image when tasks run as host processes', async () => {
  for (const node of world.cluster.state().nodes.keys()) world.report(node, { runtimes: ['process'] })
  const api = services()
  const { spec } = await api.demo.run(admin)
  expect(spec.roles['worker']?.command).toEqual([process.execPath, 'train.mjs'])
  expect(builds).toBe(0)
  await api.close()
})

it("builds no image for the demo job if the caller's token may not import images", async () => {
  const api = services()
  const scoped: Actor = { kind: 'user', name: 'ana', role: 'member', scopes: ['experiment:*'] }
  await expect(api.demo.run(scoped)).rejects.toMatchObject({ code: 'forbidden' })
  expect(builds).toBe(0)
  await api.close()
})
