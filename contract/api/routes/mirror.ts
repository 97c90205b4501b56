import { z } from 'zod'
import { line } from '../../grammar/text.ts'
import { MirrorItem } from '../../mirror/content.ts'
import { Mirror, MirrorImport, MirrorImportInput, MirrorMissInput } from '../../mirror/mirror.ts'
import { consistency, flag, type Route } from '../route.ts'
import { Reason } from '../reason.ts'

const ContentQuery = z.object({
  ...consistency,
  import: line(100).optional().describe('ID of an import. Default: all content that you get.'),
  shared: flag.describe('Without `import`: list only the content that all users get.'),
  files: flag.describe('Include the files of each item.'),
})
const Content = z.object({
  items: z.array(MirrorItem),
  conflicts: z
    .array(Reason)
    .optional()
    .describe(
      'For an import that is not approved: how it differs from the approved content. The code `replaces` prevents the approval, and `adds_version` is a warning. Up to 100 of each.',
    ),
})
const Misses = z.strictObject({ misses: z.array(MirrorMissInput).max(200) })
const DismissQuery = z.object({
  id: line(100).optional().describe('ID of a miss. Default: all that you see.'),
})

export const mirrorRoutes = {
  'mirror.get': { method: 'GET', path: '/mirror', summary: 'List the imports and misses of the offline mirror', access: 'mirror:read', query: z.object(consistency), status: 200, reply: Mirror, problems: [] },
  'mirror.content': { method: 'GET', path: '/mirror/content', summary: 'List the packages, models and datasets in the mirror', access: 'mirror:read', query: ContentQuery, status: 200, reply: Content, problems: ['not_found', 'node_unreachable'] },
  'mirror.import': { method: 'POST', path: '/mirror/imports', summary: "Add an upload to the mirror; other users get a member's import only after an admin approves it", access: 'mirror:create', body: MirrorImportInput, status: 200, reply: MirrorImport, problems: ['not_found', 'conflict', 'too_large', 'node_unreachable', 'outcome_unknown'] },
  'mirror.approve': { method: 'PATCH', path: '/mirror/imports/{import}', summary: 'Approve an import for all users, or withdraw the approval', access: 'mirror:admin', body: z.strictObject({ approved: z.boolean() }), status: 200, reply: MirrorImport, problems: ['not_found', 'conflict', 'node_unreachable', 'outcome_unknown'] },
  'mirror.delete': { method: 'DELETE', path: '/mirror/imports/{import}', summary: 'Delete an import from the mirror; only an admin can delete an approved one', access: 'mirror:create', status: 204, problems: ['not_found', 'outcome_unknown'] },
  'mirror.report': { method: 'POST', path: '/mirror/misses', summary: 'Record packages, models or datasets that the mirror lacks', access: 'mirror:create', body: Misses, status: 204, problems: ['outcome_unknown'] },
  'mirror.dismiss': { method: 'DELETE', path: '/mirror/misses', summary: 'Dismiss recorded misses', access: 'mirror:create', query: DismissQuery, status: 204, problems: ['not_found', 'outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
