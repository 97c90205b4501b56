import { z } from 'zod'
import { consistency, type Route } from '../route.ts'
import { Release, Upgrade, UpgradeRequest } from '../../cluster/upgrade.ts'

export const upgradeRoutes = {
  'releases.import': { method: 'POST', path: '/releases', summary: 'Import a release bundle, which must be signed with the key that the agents trust', access: 'cluster:admin', upload: 'bytes', status: 201, reply: Release, problems: ['conflict', 'too_large', 'disk_low', 'busy', 'node_unreachable', 'outcome_unknown'] },
  'releases.list': { method: 'GET', path: '/releases', summary: 'List imported releases, newest first', access: 'cluster:read', query: z.object(consistency), status: 200, reply: z.object({ items: z.array(Release) }), problems: [] },
  'releases.file': { method: 'GET', path: '/releases/{release}/files/{file}', summary: 'Download a file of a release, such as the desktop installer, manifest.json or manifest.json.sig', access: 'cluster:read', status: 200, stream: 'bytes', problems: ['not_found', 'node_unreachable'] },
  'agentPackage.download': { method: 'GET', path: '/agent-packages/{platform}/archive', summary: "Download the cluster's agent for a new host, such as linux-x64, as a .tar.gz file", access: 'cluster:admin', status: 200, stream: 'bytes', problems: ['not_found', 'conflict', 'node_unreachable'] },
  'upgrade.get': { method: 'GET', path: '/upgrade', summary: 'Get the upgrade progress and the version of each agent', access: 'cluster:admin', query: z.object(consistency), status: 200, reply: Upgrade, problems: [] },
  'upgrade.start': { method: 'POST', path: '/upgrade', summary: 'Start a rolling upgrade to an imported release; tasks keep running', access: 'cluster:admin', body: UpgradeRequest, status: 201, reply: Upgrade, problems: ['not_found', 'conflict', 'outcome_unknown'] },
  'upgrade.pause': { method: 'POST', path: '/upgrade/pause', summary: 'Pause the upgrade after the current node', access: 'cluster:admin', status: 200, reply: Upgrade, problems: ['conflict', 'outcome_unknown'] },
  'upgrade.resume': { method: 'POST', path: '/upgrade/resume', summary: 'Resume a paused upgrade', access: 'cluster:admin', status: 200, reply: Upgrade, problems: ['conflict', 'outcome_unknown'] },
  'upgrade.rollback': { method: 'POST', path: '/upgrade/rollback', summary: 'Roll all agents back to their previous version, one at a time', access: 'cluster:admin', status: 200, reply: Upgrade, problems: ['conflict', 'outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
