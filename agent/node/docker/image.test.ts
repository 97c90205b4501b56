import { Readable } from 'node:stream'
import { beforeEach, expect, test } from 'vitest'
import { emptyState } from '../../state/transaction.ts'
import { Pulls } from '../images/pulls.ts'
import type { DockerEngine } from './engine.ts'
import { EngineImages, type ImagesOptions } from './image.ts'

/** What the engine has, and what registries have, under each name. */
let held: Map<string, string>
let offered: Map<string, string>
const images = (cluster?: ImagesOptions['cluster']) => {
  const docker = {
    listImages: async () => [...held].map(([name, Id]) => ({ Id, RepoDigests: [name] })),
    getImage: (name: string) => ({
      inspect: async () => {
        const Id = held.get(name)
        if (Id === undefined) throw Object.assign(new Error('no such image'), { statusCode: 404 })
        return { Id }
      },
    }),
    pull: async (name: string) => {
      const id = offered.get(name)
      if (id === undefined) throw Object.assign(new Error('no such host'), { statusCode: 500 })
      held.set(name, id)
      return Readable.from(['{"status":"Status: Downloaded newer image"}\n'])
    },
  }
  const engine = { client: async () => docker } as unknown as DockerEngine
  return new EngineImages({ engine, ...(cluster ? { cluster } : {}) })
}
const train = 'registry:5000/train:latest'
beforeEach(() => {
  held = new Map([[train, 'old']])
  offered = new Map([[train, 'new']])
})

test('a task takes what the engine has; who asks for an image anew gets what its tag means now', async () => {
  expect(await images().ensure(train)).toBe('old')
  expect(await images().ensure(train, { anew: true })).toBe('new')
  expect(await images().ensure(train)).toBe('new')
})

test('an image whose registry cannot be asked is not said to be renewed; one of the host itself needs no registry', async () => {
  offered.clear()
  await expect(images().ensure(train, { anew: true })).rejects.toMatchObject({
    code: 'image_not_renewed',
    message: `Failed to pull ${train} again, so the node keeps its current copy: no such host.`,
  })
  held.set('mine:v1', 'own')
  expect(await images().ensure('mine:v1', { anew: true })).toBe('own')
})

test('an image that is asked for by its digest is found whatever registry it came by', async () => {
  const digest = `sha256:${'ab'.repeat(32)}`
  held.set(`127.0.0.1:5/upstream/6c6162/train@${digest}`, 'here')
  expect(await images().ensure(`lab:5000/train@${digest}`)).toBe('here')
})

test('what somebody else had here stays theirs, whoever asks for it once more', async () => {
  const ours = new Map<string, string>()
  const cluster = {
    state: () => emptyState,
    registry: { host: '127.0.0.1:1', problemSince: () => undefined },
    upstream: { path: () => undefined },
    pulls: new Pulls(),
    brought: { add: async (id: string, from: string) => void ours.set(id, from) },
  } as unknown as ImagesOptions['cluster']
  offered = new Map([
    [train, 'old'],
    ['other:1', 'old'],
    ['fresh:1', 'new'],
  ])
  await images(cluster).ensure(train, { anew: true })
  await images(cluster).ensure('other:1')
  expect([...ours]).toEqual([])
  await images(cluster).ensure('fresh:1')
  expect([...ours]).toEqual([['new', 'registry']])
})
