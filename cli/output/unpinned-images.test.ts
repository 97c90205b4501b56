import { expect, it } from 'vitest'
import type { Experiment } from '../../contract/api/objects.ts'
import { parseSpec } from '../../contract/workload/spec.ts'
import { unpinnedImagesNote } from './unpinned-images.ts'

/** Returns the note for a job that uses this image. `image_digest` is the digest that the cluster pinned. */
function noteOf(
  image: string,
  { replicas = 2, ...more }: { replicas?: number; array?: string } = {},
  image_digest?: string,
) {
  const parsed = parseSpec({ name: 'train', command: 'true', environment: { image }, ...more })
  if ('errors' in parsed) throw new Error(JSON.stringify(parsed.errors))
  const roles = Object.entries(parsed.spec.roles).map(([name, role]) => [
    name,
    { ...role, ...(image_digest && { image_digest }) },
  ])
  const spec = { ...parsed.spec, roles: Object.fromEntries(roles) }
  return unpinnedImagesNote({
    spec,
    tasks: Array.from({ length: replicas }, () => ({}) as Experiment['tasks'][number]),
  })
}

it('warns only when a distributed job uses an image tag without a pinned digest', () => {
  expect(noteOf('lab/train:v3')).toMatch(/^note: Each node resolves lab\/train:v3 separately/)
  expect(noteOf('lab/train:v3', { replicas: 1 })).toBe('')
  expect(noteOf('lab/train:v3', { array: '1-2' })).toBe('')
  expect(noteOf(`lab/train@sha256:${'a'.repeat(64)}`)).toBe('')
  expect(noteOf('lab/train:v3', {}, `sha256:${'a'.repeat(64)}`)).toBe('')
})
