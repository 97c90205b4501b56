import { chown, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { needs } from '../../../test/setup/needs.ts'
import { createCa, createKeyAndRequest, signNode } from '../../pki/crypto/ca.ts'
import { initFolder, openFolder } from './data-folder.ts'

test('an agent rejects a data directory with files owned by another Unix user', needs.root, async () => {
  const root = await mkdtemp(join(tmpdir(), 'submarine-data-'))
  onTestFinished(() => rm(root, { recursive: true, force: true }))
  const data = join(root, 'data')
  const ca = await createCa('lab')
  const { key, request } = await createKeyAndRequest()
  const member = { cluster: 'c1', member: 3, name: 'host-3' }
  const cert = await signNode({ ...member, ca, request, hosts: [] })
  await initFolder(data, {
    identity: { ...member, cluster_name: 'lab', node: 'node-3', created_at: '2026-01-31T12:00:00Z' },
    credentials: { ca: ca.cert, cert, key },
    clusterKey: Buffer.alloc(32, 7),
  })
  await chown(join(data, 'tls/node.key'), 12345, 12345)
  await expect(openFolder(data)).rejects.toThrow(
    /node\.key is owned by user 12345, but the agent runs as user 0/,
  )
})
