import { hash } from 'node:crypto'
import { largestPackedFile } from '../../contract/trees/entry.ts'

/** A file that tasks write and users upload. There are few, so that most operations share blobs. */
export interface Content {
  readonly name: string
  /** The file is this text, followed by zeros. */
  readonly text: string
  readonly bytes: Buffer
  readonly sha256: string
}

/** Returns `large` files that are blobs of their own, and one small file. Seeds share none, because the store caches by digest. */
export function contentsOf(seed: number, large: number): Content[] {
  return [...['a.pt', 'b.pt', 'c.pt'].slice(0, large), 'notes.txt'].map((name) => {
    const text = `${name} of seed ${seed}`
    const bytes = Buffer.alloc(name.endsWith('.pt') ? largestPackedFile + 1 : text.length)
    bytes.write(text)
    return { name, text, bytes, sha256: hash('sha256', bytes) }
  })
}
