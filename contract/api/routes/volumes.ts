import { z } from 'zod'
import { ArtifactPath } from '../../grammar/text.ts'
import { VolumeFile } from '../../kinds/volume.ts'
import { page, pageOf, type Route } from '../route.ts'

const selection = {
  path: ArtifactPath.optional().describe('A file or directory. Default: the whole volume.'),
  conflict: z.coerce
    .number()
    .int()
    .optional()
    .describe('ID of a conflict copy to read instead of the last sync.'),
}
const FilesQuery = z.object({
  ...page,
  ...selection,
  list: z
    .enum(['children', 'all'])
    .default('children')
    .describe('`all` includes the contents of subdirectories.'),
})

/** The routes that volumes have besides those of every kind. */
export const volumeRoutes = {
  'volumes.files': { method: 'GET', path: '/volumes/{volume}/files', summary: 'List the files of a volume, as of its last sync', access: 'volume:read', query: FilesQuery, status: 200, reply: pageOf(VolumeFile), problems: ['not_found', 'conflict', 'node_unreachable'] },
  'volumes.download': { method: 'GET', path: '/volumes/{volume}/download', summary: 'Download a file of a volume, or a directory as a tar file; supports Range requests', access: 'volume:read', query: z.object(selection), status: 200, stream: 'bytes', problems: ['not_found', 'conflict', 'node_unreachable'] },
  'volumes.delete_conflict': { method: 'DELETE', path: '/volumes/{volume}/conflicts/{conflict}', summary: 'Delete a conflict copy of a volume', access: 'volume:delete', status: 204, problems: ['not_found', 'conflict', 'outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
