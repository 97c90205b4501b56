/** What the agent double says of versions, backups and certificates: an upgrade that has come half-way. */
import { createHash } from 'node:crypto'
import type { AuditRecord } from '../../contract/api/audit.ts'
import type { Node } from '../../contract/cluster/nodes.ts'
import type { Authority } from '../../contract/api/objects.ts'
import type { Release, Upgrade } from '../../contract/cluster/upgrade.ts'

const digest = (text: string) => createHash('sha256').update(text).digest('hex')
const ago = (hours: number) => new Date(Date.now() - hours * 3600_000).toISOString()

const release = (version: string, hours: number): Release => ({
  version,
  upgrades_from: '0.1.0',
  state_level: 1,
  bytes: 412e6,
  copies: 2,
  imported_at: ago(hours),
  imported_by: 'user:admin',
  resource_version: 1,
  files: [
    {
      name: `submarine-agent-${version}-x64.tar.xz`,
      kind: 'agent',
      platform: 'linux-x64',
      bytes: 41e6,
      sha256: digest('agent'),
    },
    {
      name: `submarine-${version}-amd64.deb`,
      kind: 'desktop',
      platform: 'linux-x64',
      bytes: 96e6,
      sha256: digest('deb'),
    },
    {
      name: `submarine-${version}-x86_64.AppImage`,
      kind: 'desktop',
      platform: 'linux-x64',
      bytes: 118e6,
      sha256: digest('app'),
    },
  ],
})
export const releases = [release('0.3.0', 1), release('0.2.0', 2), release('0.1.0', 900)]

export const upgrade = (nodes: readonly Node[]): Upgrade => ({
  state: 'running',
  direction: 'forward',
  version: '0.2.0',
  started_at: ago(0.1),
  started_by: 'user:admin',
  turn: 'node-2',
  message: 'gpu-02 is switching versions',
  no_way_back: null,
  state_level: 1,
  nodes: nodes.map(({ id, name }, at) => ({
    node: id,
    name,
    version: at === 2 ? '0.2.0' : '0.1.0',
    before: at === 0 ? null : '0.1.0',
    state: (['waiting', 'upgrading', 'done'] as const)[at] ?? 'waiting',
    by_itself: true,
  })),
})

export const authority: Authority = { ca_sha256: digest('double'), former_sha256: null, waiting: [] }

export const backup = { seq: 9, at: ago(26), actor: 'user:admin', action: 'cluster.backup' } as AuditRecord
