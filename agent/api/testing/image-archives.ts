import { createHash } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { tarEnd, tarHeader, tarPadding } from '../../../contract/trees/tar-writer.ts'

/** An archive entry: file content or a symlink target. */
export type Entry = Buffer | string | { readonly link: string }

const hex = (content: Buffer | string) => createHash('sha256').update(content).digest('hex')

/** A tar file of small entries, as image tools write them. */
export const tarOf = (entries: Readonly<Record<string, Entry>>): Buffer =>
  Buffer.concat([...tarParts(entries)])

/** Like `tarOf`, in chunks for large archives. */
export function* tarParts(entries: Readonly<Record<string, Entry>>): Generator<Buffer> {
  for (const [path, entry] of Object.entries(entries)) {
    const isLink = typeof entry === 'object' && 'link' in entry
    const content = isLink ? Buffer.alloc(0) : typeof entry === 'string' ? Buffer.from(entry) : entry
    const about = isLink ? { type: 'SymbolicLink' as const, linkpath: entry.link } : { type: 'File' as const }
    yield tarHeader({ path, size: content.length, mode: 0o644, mtime: new Date(0), ...about })
    yield content
    yield tarPadding(content.length)
  }
  yield tarEnd
}

/** A layer with one file. */
export const layerOf = (text: string | Buffer): Buffer => tarOf({ 'file.txt': text })

export interface Made {
  readonly architecture?: string
  readonly variant?: string
  /** Extra fields of the image configuration, such as Labels or Volumes. */
  readonly config?: object
  /** Extra fields of the manifest in an OCI layout. */
  readonly manifest?: object
  /** The annotations of its entry in an index. */
  readonly annotations?: object
  readonly layers?: readonly Buffer[]
  readonly names?: readonly string[]
}

const configOf = ({ architecture = 'amd64', variant, config, layers = [] }: Made) =>
  JSON.stringify({
    architecture,
    variant,
    os: 'linux',
    created: '2026-01-02T03:04:05.678901234Z',
    config: { Cmd: ['sh'], ...config },
    rootfs: { type: 'layers', diff_ids: layers.map((layer) => `sha256:${hex(layer)}`) },
  })

/** Returns an archive in the format of Docker before 25: one directory per layer, and links for repeated layers. */
export const savedArchive = (images: readonly Made[]): Buffer => Buffer.concat([...savedParts(images)])

/** Like `savedArchive`, in chunks. */
export function savedParts(images: readonly Made[]): Generator<Buffer> {
  const entries: Record<string, Entry> = {}
  const layerPaths = new Map<string, string>()
  const manifest = images.map((image, number) => {
    const config = configOf(image)
    const Layers = (image.layers ?? []).map((layer, i) => {
      const at = `${hex(`${number} ${i}`)}/layer.tar`
      const before = layerPaths.get(hex(layer))
      entries[at.replace('layer.tar', 'VERSION')] = '1.0'
      entries[at] = before ? { link: `../${before}` } : layer
      if (!before) layerPaths.set(hex(layer), at)
      return at
    })
    entries[`${hex(config)}.json`] = config
    return { Config: `${hex(config)}.json`, RepoTags: image.names ? [...image.names] : null, Layers }
  })
  return tarParts({ ...entries, 'manifest.json': JSON.stringify(manifest) })
}

/** Returns an OCI layout with compressed layers. Several images form one multi-platform index. */
export function layoutArchive(images: readonly Made[], name?: string): Buffer {
  const blobs: Record<string, Buffer> = {}
  const addBlob = (content: Buffer | string, mediaType: string) => {
    const bytes = Buffer.from(content)
    blobs[`blobs/sha256/${hex(bytes)}`] = bytes
    return { mediaType, digest: `sha256:${hex(bytes)}`, size: bytes.length }
  }
  const type = (suffix: string) => `application/vnd.oci.image.${suffix}`
  const manifests = images.map((image) => {
    const { architecture = 'amd64', variant, layers = [] } = image
    const config = addBlob(configOf(image), type('config.v1+json'))
    const packed = layers.map((layer) => addBlob(gzipSync(layer), type('layer.v1.tar+gzip')))
    const text = JSON.stringify({
      schemaVersion: 2,
      mediaType: type('manifest.v1+json'),
      config,
      layers: packed,
      ...image.manifest,
    })
    const platform = { os: architecture === 'unknown' ? 'unknown' : 'linux', architecture, variant }
    return { ...addBlob(text, type('manifest.v1+json')), platform, annotations: image.annotations }
  })
  const [only] = manifests
  const index = JSON.stringify({ schemaVersion: 2, mediaType: type('index.v1+json'), manifests })
  const top = manifests.length === 1 && only ? only : addBlob(index, type('index.v1+json'))
  const annotations = name === undefined ? {} : { 'io.containerd.image.name': name }
  const layout = { schemaVersion: 2, manifests: [{ ...top, annotations }] }
  return tarOf({
    'oci-layout': '{"imageLayoutVersion":"1.0.0"}',
    ...blobs,
    'index.json': JSON.stringify(layout),
  })
}

/** The digest of an image's manifest in a `layoutArchive`. */
export const manifestDigest = (image: Made): string =>
  /"manifests":\[\{[^}]*?"digest":"([^"]+)"/.exec(layoutArchive([image]).toString('latin1'))?.[1] ?? ''
