import { z } from 'zod'
import { Image, ImageJob, ImageName, Registry, RegistryInput } from '../../cluster/images.ts'
import { consistency, flag, page, pageOf, type Route } from '../route.ts'
import { line, Sha256 } from '../../grammar/text.ts'
import { DockerfileBuild, ImagePush } from '../../cluster/image-build.ts'
import { Experiment } from '../objects.ts'

const Started = z.object({ image: z.string(), nodes: z.array(z.string()) })

const Received = z.object({ bytes: z.int().describe('Bytes of the upload that this agent has.') })

const Quantity = z.union([line(100), z.number()]).optional()

const ImageBuildInput = DockerfileBuild.extend({
  context: Sha256.optional().describe(
    'An uploaded tree with the build context. The client applies .dockerignore.',
  ),
  resources: z
    .strictObject({ cpu: Quantity, memory: Quantity, disk: Quantity })
    .optional()
    .describe('Limits, as in an experiment. Default: 1 CPU and 2 GiB.'),
  timeout: Quantity.describe('Time limit, such as 30m. Default: 2h.'),
  queue: line(100).optional(),
  constraints: z
    .array(line(300))
    .max(32)
    .optional()
    .describe('Requirements on the node, such as arch=arm64.'),
})
export type ImageBuildInput = z.output<typeof ImageBuildInput>

export const imageRoutes = {
  'images.import': {
    method: 'POST', path: '/images', summary: 'Import an image archive (docker save or OCI layout, plain or compressed) in one request; returns when it is stored on two nodes', access: 'image:create', upload: 'bytes',
    query: z.object({
      name: ImageName.optional().describe('Replaces the names in the archive. Members must use their own or their team’s prefix, such as ana/tool:v1.'),
      sha256: Sha256.optional().describe('Expected digest of the archive. The import is rejected if it does not match.'),
    }),
    status: 201, reply: z.object({ items: z.array(Image) }), problems: ['too_large', 'unsupported', 'conflict', 'disk_low', 'busy', 'node_unreachable', 'outcome_unknown'],
  },
  'imageUploads.get': { method: 'GET', path: '/image-uploads/{upload}', summary: 'Get the size of a resumable image upload on this agent; the client chooses the ID', access: 'image:create', status: 200, reply: Received, problems: [] },
  'imageUploads.write': {
    method: 'PUT', path: '/image-uploads/{upload}', summary: 'Send a part of a resumable image upload; a part that would leave a gap is ignored', access: 'image:create', upload: 'bytes',
    query: z.object({ offset: z.coerce.number().int().min(0).default(0).describe('Position of the part in the archive, in bytes.') }),
    status: 200, reply: Received, problems: ['too_large', 'disk_low'],
  },
  'imageUploads.import': {
    method: 'POST', path: '/image-uploads/{upload}/import', summary: 'Import a resumable image upload once it is complete; repeat the request until `items` is set', access: 'image:create',
    body: z.strictObject({
      bytes: z.int().min(1).describe('Size of the whole archive.'),
      name: ImageName.optional().describe('Replaces the names in the archive.'),
    }),
    status: 200, reply: Received.extend({ items: z.array(Image).nullable() }), problems: ['too_large', 'unsupported', 'conflict', 'disk_low', 'busy', 'node_unreachable', 'outcome_unknown'],
  },
  'images.list': {
    method: 'GET', path: '/images', summary: 'List images and the nodes that have them', access: 'image:read',
    query: z.object({ ...page, ...consistency, imported: flag.describe('Return only imported images.') }),
    status: 200, reply: pageOf(Image), problems: [],
  },
  'images.get': { method: 'GET', path: '/images/{image*}', summary: 'Get an image by name or digest', access: 'image:read', query: z.object(consistency), status: 200, reply: Image, problems: ['not_found'] },
  'images.remove': { method: 'DELETE', path: '/images/{image*}', summary: 'Remove one name of an image, or all names by digest; an imported image without a name is deleted', access: 'image:delete', status: 204, problems: ['not_found', 'conflict', 'outcome_unknown'] },
  'images.pull': { method: 'POST', path: '/image-pulls', summary: 'Pull an image on nodes in advance', access: 'image:create', body: ImageJob, status: 201, reply: Started, problems: ['not_found', 'conflict', 'outcome_unknown'] },
  'images.build': { method: 'POST', path: '/image-builds', summary: "Queue the build of a Dockerfile; its ID works like an experiment's for logs and stopping", access: 'image:create', body: ImageBuildInput, status: 201, reply: Experiment, problems: ['invalid_spec', 'not_found', 'conflict', 'limit_exceeded', 'outcome_unknown'] },
  'images.push': {
    method: 'POST', path: '/image-pushes', summary: 'Push an image to a configured registry; repeat the request until `digest` is set', access: 'image:create', body: ImagePush,
    status: 200, reply: z.object({ bytes: z.int(), total: z.int(), digest: z.string().nullable() }), problems: ['not_found', 'conflict', 'source_failed'],
  },
  'images.evict': { method: 'POST', path: '/image-evictions', summary: 'Remove an image from Docker on nodes', access: 'image:delete', body: ImageJob, status: 201, reply: Started, problems: ['not_found', 'conflict', 'outcome_unknown'] },
  'images.collect': {
    method: 'POST', path: '/image-collections', summary: 'Remove unused images, by default according to the retention policy', access: 'image:delete',
    query: z.object({ unused_seconds: z.coerce.number().int().min(0).optional(), dry_run: flag }),
    status: 200, reply: z.object({ engines: z.array(z.object({ node: z.string(), image: z.string(), bytes: z.int() })), cluster: z.array(z.object({ image: z.string(), bytes: z.int() })), kept: z.array(z.object({ image: z.string(), why: z.string() })) }),
    problems: ['outcome_unknown'],
  },

  'registries.list': { method: 'GET', path: '/registries', summary: 'List private registries', access: 'image:read', query: z.object({ ...page, ...consistency }), status: 200, reply: pageOf(Registry), problems: [] },
  'registries.add': { method: 'POST', path: '/registries', summary: 'Add a private registry, or replace its settings', access: 'cluster:admin', body: RegistryInput, status: 201, reply: Registry, problems: ['node_unreachable', 'outcome_unknown'] },
  'registries.remove': { method: 'DELETE', path: '/registries/{host}', summary: 'Remove a registry and its credentials', access: 'cluster:admin', status: 204, problems: ['not_found', 'outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
