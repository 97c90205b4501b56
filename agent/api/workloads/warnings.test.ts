import { afterEach, beforeEach, expect, test } from 'vitest'
import { message } from '../../../contract/messages/cluster.ts'
import { SessionInput } from '../../../contract/notebooks/session.ts'
import { createServices, type Services } from '../../compose/services.ts'
import type { DigestNow } from '../../node/runtimes/docker/images/digest-now.ts'
import { admin, World } from '../testing/world.ts'

const image = 'python:3.12'
const digest = `sha256:${'ab'.repeat(32)}`
const warned = [{ code: 'image.last_digest' }]
const kernel = { pip: ['six'] }
let world: World
let services: Services
let isDown: boolean
const digestNow: DigestNow = async (_, warn) => {
  if (isDown) warn?.(message('image.last_digest', { image, digest, cause: 'HTTP 429' }))
  return isDown && !warn ? undefined : digest
}
beforeEach(async () => {
  world = await World.create(1)
  world.report('node-1', { runtimes: ['docker'], default_image: null })
  services = createServices(world.deps(undefined, { digestNow }))
  isDown = false
})
afterEach(async () => {
  await services.close()
  await world.close()
})

test('a job keeps its package and apt builds during an outage of the registry, and has one warning', async () => {
  const input = {
    name: 'fit',
    command: 'true',
    environment: { image },
    kernel: { ...kernel, apt: ['git'] },
    resources: 'cpu=0.1',
    roles: { ps: { replicas: 1 }, worker: { replicas: 1 } },
  }
  const submit = () => services.experiments.create(admin, input, { dryRun: false })
  const before = await submit()
  isDown = true
  const during = await submit()
  expect(during.spec.roles).toEqual(before.spec.roles)
  expect([before.warnings, during.warnings]).toMatchObject([undefined, warned])
})

test('a notebook session gets the last digest of its image, with a warning', async () => {
  isDown = true
  const { id, warnings } = await services.sessions.create(
    admin,
    SessionInput.parse({ environment: { image } }),
  )
  expect(warnings).toMatchObject(warned)
  expect((await services.sessions.get(admin, id, 'strong')).warnings).toMatchObject(warned)
})

test('deploying an endpoint again during an outage of the registry warns, and starts no new revision', async () => {
  const deploy = () =>
    services.endpoints.put(admin, 'api', { environment: { image }, command: 'serve', kernel })
  await deploy()
  isDown = true
  expect((await deploy()).revisions).toMatchObject([{ revision: 1, warnings: warned }])
})
