import { mkdtemp, readdir, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { Readable } from 'node:stream'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { emptyState } from '../../../state/core/transaction.ts'
import { writeJson } from '../../host/files.ts'
import { PulledImages } from './images/pulled.ts'
import { Pulls } from './images/pulls.ts'
import type { DockerEngine } from '../../host/docker-engine.ts'
import { EngineImages, type ImagesOptions } from './image.ts'

/** Image IDs by name, in the local engine and in the registries. */
let local: Map<string, string>
let remote: Map<string, string>
const images = (cluster?: ImagesOptions['cluster']) => {
  const docker = {
    info: async () => ({ DockerRootDir: '/nonexistent' }),
    listImages: async () => [...local].map(([name, Id]) => ({ Id, RepoDigests: [name] })),
    getImage: (name: string) => ({
      remove: async () => local.delete(name),
      inspect: async () => {
        const Id = local.get(name)
        if (Id === undefined) throw Object.assign(new Error('no such image'), { statusCode: 404 })
        return { Id }
      },
    }),
    pull: async (name: string) => {
      const id = remote.get(name)
      if (id === undefined) throw Object.assign(new Error('no such host'), { statusCode: 500 })
      local.set(name, id)
      return Readable.from(['{"status":"Status: Downloaded newer image"}\n'])
    },
  }
  const engine = { client: async () => docker, facts: docker.info } as unknown as DockerEngine
  return new EngineImages({ engine, ...(cluster ? { cluster } : {}) })
}
const train = 'registry:5000/train:latest'
beforeEach(() => {
  local = new Map([[train, 'old']])
  remote = new Map([[train, 'new']])
})

test('uses the local image unless a fresh pull is requested', async () => {
  expect(await images().ensure(train)).toBe('old')
  expect(await images().ensure(train, { anew: true })).toBe('new')
  expect(await images().ensure(train)).toBe('new')
})

test('may drop a prefetched image only if it was new, and only until a task asks for it', async () => {
  remote.set('fresh:1', 'fresh')
  const engine = images()
  expect((await engine.prefetch(train, {})).isUnused()).toBe(false)
  const { isUnused } = await engine.prefetch('fresh:1', {})
  expect(isUnused()).toBe(true)
  await engine.ensure('fresh:1')
  expect(isUnused()).toBe(false)
})

test('a forced image pull fails if the registry is unreachable, unless the image is local-only', async () => {
  remote.clear()
  await expect(images().ensure(train, { anew: true })).rejects.toMatchObject({
    code: 'image_not_renewed',
    message: `Failed to pull ${train} again, so the node keeps its current copy: no such host.`,
  })
  local.set('mine:v1', 'own')
  expect(await images().ensure('mine:v1', { anew: true })).toBe('own')
})

test('finds a local image by digest regardless of its source registry', async () => {
  const digest = `sha256:${'ab'.repeat(32)}`
  local.set(`127.0.0.1:5/upstream/6c6162/train@${digest}`, 'here')
  expect(await images().ensure(`lab:5000/train@${digest}`)).toBe('here')
})

async function clusterOf() {
  const directory = await mkdtemp(path.join(os.tmpdir(), 'pulled-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const brought = await PulledImages.open(directory)
  const cluster = {
    state: () => emptyState,
    registry: { host: '127.0.0.1:1', problemSince: () => undefined },
    upstream: { path: () => undefined },
    digestNow: async () => undefined,
    pulls: new Pulls(),
    brought,
  } as unknown as ImagesOptions['cluster']
  return { cluster, brought, directory }
}

test('does not mark an image as agent-managed if the host had the image before the pull', async () => {
  const { cluster, brought } = await clusterOf()
  remote = new Map([
    [train, 'old'],
    ['other:1', 'old'],
    ['fresh:1', 'new'],
  ])
  await images(cluster).ensure(train, { anew: true })
  await images(cluster).ensure('other:1')
  await images(cluster).ensure('fresh:1')
  expect([brought.of('old'), brought.of('new')]).toEqual([null, 'registry'])
})

test('pulls an image again if the host crashed before the image was on disk', async () => {
  const { cluster, brought, directory } = await clusterOf()
  let marker = ''
  await brought.during(train, async () => void ([marker = ''] = await readdir(directory)))
  expect(await images(cluster).ensure(train)).toBe('old')
  await writeJson(path.join(directory, marker), { boot: 'earlier', reference: train })
  expect(await images(cluster).ensure(train)).toBe('new')
})
