import { z } from 'zod'
import { isOfHost, ofHost } from './hosts.ts'
import { Reason } from '../api/reason.ts'
import { line, ResourceVersion, Time } from '../grammar/text.ts'
import { invalid } from '../messages/validation.ts'

/** `sha256:` and 64 hex digits, as engines and registries write digests. */
export const ImageDigest = z.string().regex(/^sha256:[0-9a-f]{64}$/, 'expected sha256: and 64 hex digits')

const part = '[a-z0-9]+(?:(?:\\.|_|__|-+)[a-z0-9]+)*'
const host = '(?:[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?(?::[0-9]+)?|\\[[0-9a-fA-F:]+\\](?::[0-9]+)?)'
const reference = new RegExp(
  `^(?:(${host})/)?(${part}(?:/${part})*)(?::([A-Za-z0-9_][A-Za-z0-9_.-]{0,127}))?(?:@(sha256:[0-9a-f]{64}))?$`,
)

export interface ImageReference {
  /** The registry host. Absent for Docker Hub. */
  readonly registry?: string
  /** Without the registry: `library/python`, `ana/tool`. */
  readonly repository: string
  /** Absent where only a digest is named. */
  readonly tag?: string
  readonly digest?: string
}

/** The first segment is a registry only if it looks like a host. In `ana/tool`, it is not. */
function startsWithHost(name: string): boolean {
  const first = name.split('/', 1)[0] ?? ''
  return first !== name && (/[.:[]/.test(first) || first === 'localhost')
}

/** Parses an image name as Docker does. Returns undefined if it is invalid. */
export function parseImage(name: string): ImageReference | undefined {
  if (name.length > 512) return undefined
  const found = reference.exec(startsWithHost(name) ? name : `docker.io/${name}`)
  const [, registry = '', repository = '', tag, digest] = found ?? []
  if (!found) return undefined
  const hub = registry === 'docker.io' || registry === 'index.docker.io'
  return {
    ...(hub ? {} : { registry }),
    repository: hub && !repository.includes('/') ? `library/${repository}` : repository,
    ...(tag !== undefined ? { tag } : digest === undefined ? { tag: 'latest' } : {}),
    ...(digest === undefined ? {} : { digest }),
  }
}

/** Whether an image's registry is allowed, which means that it is not a link-local address. */
export function isReachable(image: string): boolean {
  // Do not use `parseImage` here: a container engine may accept a name that it rejects.
  const [host = ''] = image.split('/', 1)
  return host === image || !isOfHost(host)
}

/** Formats an image name in its usual short form: `python:3.12`, `ana/tool:latest`, `host:5000/tool@sha256:…`. */
export function formatImage({ registry, repository, tag, digest }: ImageReference): string {
  // Without its registry, `docker.io/nvcr.io/nvidia/pytorch` would be the name of another image.
  const host = registry ?? (startsWithHost(repository) ? 'docker.io' : undefined)
  const short = host === undefined ? repository.replace(/^library\/(?=[^/]*$)/, '') : `${host}/${repository}`
  return short + (tag === undefined ? '' : `:${tag}`) + (digest === undefined ? '' : `@${digest}`)
}

/** Normalizes an image name, so that equivalent names are equal. Invalid names are returned unchanged. */
export function normalImage(name: string): string {
  const parsed = parseImage(name)
  return parsed ? formatImage(parsed) : name
}

/** Returns the name pinned to a digest: `lab/tool@sha256:…`. */
export function pinnedImage(name: string, digest: string): string {
  const { tag: _, ...parsed } = parseImage(name) ?? { repository: 'image' }
  return formatImage({ ...parsed, digest })
}

/** An image name with a tag and no digest. */
export const ImageName = line(512).refine((name) => {
  const parsed = parseImage(name)
  return parsed !== undefined && parsed.digest === undefined
}, invalid('imageName'))

const OnNode = z.object({
  node: z.string(),
  name: z.string(),
  engine: z
    .boolean()
    .describe('Whether the image is in the node’s Docker Engine, so that tasks start without a pull.'),
  layers: z.boolean().describe('Whether the node stores a replica of all layers.'),
  pull: z
    .object({ bytes: z.int(), total: z.int().nullable() })
    .nullable()
    .describe('Progress of a running pull, in bytes.'),
  job: z
    .object({ kind: z.enum(['pull', 'remove']), reason: Reason.nullable() })
    .nullable()
    .describe('Pending pull or removal, with the reason for its last failure.'),
})

/** An image and the nodes that have it. */
export const Image = z
  .object({
    id: ImageDigest.describe('Manifest digest, or the Docker image ID if the image is not imported.'),
    names: z.array(z.string()),
    imported: z
      .boolean()
      .describe('Whether the cluster stores the image. If false, it exists only in Docker on some nodes.'),
    platforms: z.array(z.object({ os: z.string(), architecture: z.string() })),
    bytes: z.int().describe('Stored size of the layers, or the unpacked size if the image is not imported.'),
    layers: z.int().nullable(),
    copies: z.int().describe('Number of nodes that store all layers.'),
    created_at: Time.nullable(),
    imported_at: Time.nullable(),
    imported_by: z.string().nullable(),
    last_used_at: Time.nullable().describe('Time when a task last started from the image.'),
    nodes: z.array(OnNode),
    resource_version: ResourceVersion,
  })
  .meta({ id: 'Image' })
export type Image = z.infer<typeof Image>

export const ImageJob = z
  .strictObject({
    image: line(512).min(1, 'expected an image').refine(isReachable, ofHost),
    nodes: z
      .array(line(200))
      .max(1000)
      .optional()
      .describe('Node names or IDs. Default: all nodes with a Docker Engine.'),
  })
  .meta({ id: 'ImageJob' })
export type ImageJob = z.infer<typeof ImageJob>

/** The seconds for which unused images are retained, in Docker and in cluster storage. Null means forever. */
export interface ImagePolicy {
  readonly engine_unused_seconds: number | null
  readonly cluster_unused_seconds: number | null
}

/** A private registry. Its password is never returned. */
export const Registry = z
  .object({
    host: line(300),
    user: z.string().nullable(),
    ca: z.boolean().describe('Whether the registry has a custom CA certificate.'),
    insecure: z.boolean().describe('Allow plain HTTP and skip certificate verification.'),
    added_at: Time,
    added_by: z.string(),
    resource_version: ResourceVersion,
  })
  .meta({ id: 'Registry' })
export type Registry = z.infer<typeof Registry>

/** HOST or HOST:PORT, as written before the first slash of an image name. */
export const RegistryHost = line(300)
  .refine((name) => parseImage(`${name}/x`)?.registry === name || name === 'docker.io', invalid('registry'))
  .refine((name) => !isOfHost(name), ofHost)

export const RegistryInput = z
  .strictObject({
    host: RegistryHost,
    user: line(300).min(1).optional(),
    password: line(4096).min(1).optional(),
    ca: z.string().max(100_000).optional().describe('CA certificates of the registry, in PEM format.'),
    insecure: z.boolean().default(false),
  })
  .refine(({ user, password }) => (user === undefined) === (password === undefined), {
    message: 'expected both user and password, or neither',
    path: ['password'],
  })
  .refine(({ ca, insecure }) => !ca || !insecure, {
    message: 'ca and insecure cannot be used together',
    path: ['insecure'],
  })
  .meta({ id: 'RegistryInput' })
export type RegistryInput = z.input<typeof RegistryInput>

/** The name of a container image, as a user writes it. */
export const ImageInput = line(512)
  .regex(/^[a-z0-9]+([._:/@-]+[A-Za-z0-9]+)*$/, invalid('image'))
  .refine(isReachable, ofHost)
