import { buffer } from 'node:stream/consumers'
import type { HubFile } from '../../../../contract/hub/repository.ts'
import { filesOf, type ModelView } from '../format.ts'

/** The files of a model, in the registry or still on the hub. Their content is untrusted. */
export interface ModelFiles {
  /** The size of each file in bytes, by path. */
  readonly sizes: ReadonlyMap<string, number>
  /** Returns the start of a file, at most `most` bytes. A missing file is empty. */
  read(path: string, most: number): Promise<Buffer>
}

export async function storedFiles(view: ModelView): Promise<ModelFiles> {
  const entries = new Map((await filesOf(view)).map((entry) => [entry.path, entry]))
  return {
    sizes: new Map(entries.values().map(({ path, bytes }) => [path, bytes])),
    async read(path, most) {
      const entry = entries.get(path)
      if (!entry?.bytes) return Buffer.alloc(0)
      return buffer(view.content.read(entry, { start: 0, end: Math.min(entry.bytes, most) - 1 }))
    },
  }
}

/** `prefix` is removed from the paths. A download ends as soon as it has enough bytes. */
export function hubFiles(
  files: readonly HubFile[],
  prefix: string,
  download: (file: HubFile) => AsyncIterable<Buffer>,
): ModelFiles {
  const entries = new Map(files.map((file) => [file.path.slice(prefix.length), file]))
  return {
    sizes: new Map(entries.entries().map(([path, { size }]) => [path, size])),
    async read(path, most) {
      const file = entries.get(path)
      const chunks = [] as Buffer[]
      let bytes = 0
      for await (const chunk of file ? download(file) : []) {
        chunks.push(chunk)
        if ((bytes += chunk.length) >= most) break
      }
      return Buffer.concat(chunks, Math.min(bytes, most))
    },
  }
}
