import { z } from 'zod'
import { ArtifactPath, Sha256 } from '../../grammar/text.ts'
import { Tree } from '../../trees/entry.ts'
import { limits } from '../limits.ts'
import { Artifact, Blob, Experiment } from '../objects.ts'
import { page, pageOf, type Route } from '../route.ts'
import { UnfinishedUploads, UploadRequest, UploadStatus } from '../uploads.ts'

/** In place of a task, this selects the uploaded code of an experiment. */
export const codeTask = '@code'

const task = z.string().max(200)
const attempt = z.coerce.number().int().min(1).max(1_000_000_000).optional()
const unsaved = attempt.describe(
  'Read the unsaved files of this attempt instead of the stored outputs. Only for the owner and admins.',
)
const selection = {
  unsaved,
  task: task.optional().describe(`Default: all tasks. \`${codeTask}\` selects the code instead of outputs.`),
  path: ArtifactPath.optional().describe('A file or directory. Default: all outputs.'),
}
const ArtifactQuery = z.object({
  ...page,
  ...selection,
  list: z
    .enum(['files', 'all', 'children'])
    .default('files')
    .describe(
      '`files`: regular files at any depth. `all`: also directories and symlinks. `children`: the entries of one directory.',
    ),
})
const ArtifactBatch = z.strictObject({
  task,
  files: z
    .array(z.strictObject({ path: ArtifactPath, sha256: Sha256 }))
    .min(1)
    .max(1000),
})
const Lock = z.object({
  lock: z
    .string()
    .nullable()
    .describe('The text of kernel.lock.yml. Empty without packages, and null if they are unknown.'),
})
const Digests = z.strictObject({ sha256s: z.array(Sha256).max(limits.treeBlobs) })

export const fileRoutes = {
  'experiments.artifacts': { method: 'GET', path: '/experiments/{experiment}/artifacts', summary: 'List the output files of the tasks. A page may be short; continue with its token', access: 'artifact:read', query: ArtifactQuery, status: 200, reply: pageOf(Artifact), problems: ['not_found', 'data_expired', 'conflict', 'node_unreachable'] },
  'experiments.artifact': { method: 'GET', path: '/experiments/{experiment}/artifacts/{task}/{path*}', summary: 'Download an output file; follows symlinks and supports Range requests', access: 'artifact:read', query: z.object({ unsaved, sha256: Sha256.optional().describe('Download this version of the file, as it was listed.') }), status: 200, stream: 'bytes', problems: ['not_found', 'data_expired', 'conflict', 'node_unreachable'] },
  'experiments.artifact_batch': { method: 'POST', path: '/experiments/{experiment}/artifact-batch', summary: 'Download several output files, concatenated in the given order', access: 'artifact:read', body: ArtifactBatch, status: 200, stream: 'bytes', problems: ['not_found', 'data_expired', 'conflict', 'node_unreachable'] },
  'experiments.archive': { method: 'GET', path: '/experiments/{experiment}/archive', summary: 'Download an output directory of one task as a tar file; supports Range requests', access: 'artifact:read', query: z.object({ ...selection, task: task.optional().describe('Default: the first task.') }), status: 200, stream: 'bytes', problems: ['not_found', 'data_expired', 'node_unreachable'] },
  'experiments.save': { method: 'POST', path: '/experiments/{experiment}/save', summary: 'Start saving the unsaved files of an experiment; `unsaved` of its tasks shows the result', access: 'experiment:edit', status: 200, reply: Experiment, problems: ['not_found', 'conflict', 'busy', 'outcome_unknown'], idempotent: true },
  'experiments.delete_unsaved': { method: 'DELETE', path: '/experiments/{experiment}/unsaved', summary: 'Delete unsaved files of an experiment; its stored outputs stay', access: 'experiment:delete', query: z.object({ task: task.optional().describe('Default: all tasks.'), attempt: attempt.describe('Default: all attempts.'), path: ArtifactPath.optional().describe('A file or directory. Default: all unsaved files.') }), status: 200, reply: Experiment, problems: ['not_found', 'conflict', 'busy', 'node_unreachable', 'outcome_unknown'] },
  'experiments.code_diff': { method: 'GET', path: '/experiments/{experiment}/code/diff', summary: 'Download the uncommitted git changes of the uploaded code, with its untracked files; needs the access level `run`', access: 'experiment:read', status: 200, stream: 'bytes', problems: ['not_found', 'node_unreachable'] },
  'experiments.lock': { method: 'GET', path: '/experiments/{experiment}/lock', summary: 'Get the exact versions of the packages that were installed for a job', access: 'artifact:read', status: 200, reply: Lock, problems: ['not_found', 'node_unreachable'] },

  'blobs.create': { method: 'POST', path: '/blobs', summary: 'Upload a blob, such as a part of a tree or a tar archive of code; returns when it is stored on two nodes', access: 'blob:create', upload: 'bytes', query: z.object({ sha256: Sha256.optional().describe('Expected digest. The upload is rejected if it does not match.') }), status: 201, reply: Blob, problems: ['storage_quota_exceeded', 'too_large', 'disk_low', 'busy', 'node_unreachable'] },
  'blobs.missing': { method: 'POST', path: '/blobs/missing', summary: 'Return the blobs, among the given ones, that you have not uploaded', access: 'blob:create', body: Digests, status: 200, reply: Digests, problems: [] },
  'uploads.list': { method: 'GET', path: '/uploads', summary: 'List your unfinished uploads on this agent', access: 'blob:create', status: 200, reply: UnfinishedUploads, problems: [] },
  'uploads.advance': { method: 'POST', path: '/uploads/{upload}', summary: 'Start, resume or finish the upload of a large blob on this agent; choose an ID, and repeat the request until the state is `stored`', access: 'blob:create', body: UploadRequest, status: 200, reply: UploadStatus, problems: ['storage_quota_exceeded', 'conflict', 'disk_low', 'busy', 'node_unreachable', 'outcome_unknown'] },
  'uploads.write': { method: 'PUT', path: '/uploads/{upload}', summary: 'Send a part of a started upload; bytes that the agent has, or that would leave a gap, are ignored', access: 'blob:create', upload: 'bytes', query: z.object({ offset: z.coerce.number().int().min(0).default(0) }), status: 200, reply: z.object({ received: z.int() }), problems: ['too_large', 'disk_low', 'busy'] },
  'trees.create': { method: 'POST', path: '/trees', summary: 'Create a tree from a manifest (JSON lines) whose blobs you have uploaded', access: 'blob:create', upload: 'bytes', status: 201, reply: Tree, problems: ['storage_quota_exceeded', 'not_found', 'too_large', 'disk_low', 'busy', 'node_unreachable'] },
} as const satisfies Record<string, Route> // prettier-ignore
