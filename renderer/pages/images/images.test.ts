import { expect, test } from 'vitest'
import type { Image } from '../../../contract/cluster/images.ts'
import { type Api } from '../../api/client.ts'
import { allImages, isBusy, type OnNode, placeOf, summary } from './images.ts'

const on = (more: Partial<OnNode> = {}): OnNode => ({
  node: 'node-1',
  name: 'host-1',
  engine: false,
  layers: false,
  pull: null,
  job: null,
  ...more,
})
const reason = { code: 'image_missing', message: 'no such image' }

test.each([
  [on(), 'none', '–'],
  [on({ layers: true }), 'layers', 'replica only'],
  [on({ engine: true }), 'engine', 'ready'],
  [on({ engine: true, layers: true }), 'engine', 'ready, has replica'],
  [on({ job: { kind: 'pull', reason: null } }), 'asked', 'pull pending'],
  [on({ engine: true, job: { kind: 'remove', reason: null } }), 'asked', 'removal pending'],
  [on({ job: { kind: 'pull', reason } }), 'failed', 'pull failed'],
  [
    on({ pull: { bytes: 512, total: 1024 }, job: { kind: 'pull', reason: null } }),
    'coming',
    '512 B of 1 KiB',
  ],
  [on({ pull: { bytes: 512, total: null } }), 'coming', '512 B'],
] as const)('shows the status of a container image on the node %j', (node, kind, text) => {
  expect(placeOf(node)).toMatchObject({ kind, text })
})

test("summarizes an image's status across nodes and detects pulls in progress", () => {
  const nodes = [
    on({ engine: true }),
    on({ pull: { bytes: 1, total: null } }),
    on({ job: { kind: 'pull', reason } }),
  ]
  expect(summary(nodes)).toBe('ready on 1 of 3, 1 in progress, 1 failed')
  expect(isBusy([{ nodes } as Image])).toBe(true)
  expect(isBusy([{ nodes: [on({ job: { kind: 'pull', reason } })] } as Image])).toBe(false)
})

test('loads every page of the container image list', async () => {
  const pageTokens: unknown[] = []
  const api = {
    call: async (_: string, { query }: { query: { page_token?: string } }) => {
      pageTokens.push(query.page_token)
      return {
        items: [{ id: String(pageTokens.length) }],
        next_page_token: pageTokens.length < 3 ? `t${pageTokens.length}` : null,
      }
    },
  } as unknown as Api
  expect((await allImages(api)).map(({ id }) => id)).toEqual(['1', '2', '3'])
  expect(pageTokens).toEqual([undefined, 't1', 't2'])
})
