import { z } from 'zod'
import { consistency, type Route } from '../route.ts'
import { Release, Upgrade, UpgradeRequest } from '../../cluster/upgrade.ts'

export const upgradeRoutes = {
  'releases.import': { method: 'POST', path: '/releases', summary: 'Import a release bundle; refused unless the key that these agents trust signed it', access: 'cluster:admin', upload: 'bytes', status: 201, reply: Release, problems: ['conflict', 'too_large', 'disk_low', 'busy', 'node_unreachable', 'outcome_unknown'] },
  'releases.list': { method: 'GET', path: '/releases', summary: 'Versions that the cluster keeps, the newest first', access: 'cluster:read', query: z.object(consistency), status: 200, reply: z.object({ items: z.array(Release) }), problems: [] },
  'releases.file': { method: 'GET', path: '/releases/{release}/files/{file}', summary: 'One file of a release, such as the installer of the console, or manifest.json and manifest.json.sig', access: 'cluster:read', status: 200, stream: 'bytes', problems: ['not_found', 'node_unreachable'] },
  'upgrade.get': { method: 'GET', path: '/upgrade', summary: 'Which agent runs which version, and how far an upgrade is', access: 'cluster:admin', query: z.object(consistency), status: 200, reply: Upgrade, problems: [] },
  'upgrade.start': { method: 'POST', path: '/upgrade', summary: 'Upgrade all agents to an imported version, one after the other; tasks go on', access: 'cluster:admin', body: UpgradeRequest, status: 201, reply: Upgrade, problems: ['not_found', 'conflict', 'outcome_unknown'] },
  'upgrade.pause': { method: 'POST', path: '/upgrade/pause', summary: 'Let the agent whose turn it is finish, and begin no other', access: 'cluster:admin', status: 200, reply: Upgrade, problems: ['conflict', 'outcome_unknown'] },
  'upgrade.resume': { method: 'POST', path: '/upgrade/resume', summary: 'Go on with a paused upgrade', access: 'cluster:admin', status: 200, reply: Upgrade, problems: ['conflict', 'outcome_unknown'] },
  'upgrade.rollback': { method: 'POST', path: '/upgrade/rollback', summary: 'Bring all agents back to what they ran before, one after the other', access: 'cluster:admin', status: 200, reply: Upgrade, problems: ['conflict', 'outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
