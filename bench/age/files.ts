// Writes small logs and trees in the layout of the stores. The stores flush every file, which would take hours here.
import { hash } from 'node:crypto'
import { linkSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { StoredOutput } from '../../agent/state/state.ts'
import { streamName } from '../../agent/store/streams/local-streams.ts'
import type { TreeEntry } from '../../contract/trees/entry.ts'

const jsonLines = (values: readonly object[]) => values.map((one) => `${JSON.stringify(one)}\n`).join('')

/** The files of one set of nodes. Their replicas are hard links to each other. All content is ASCII. */
export class Holders {
  readonly #holders: string[]
  readonly #directories: string[]

  constructor(agents: readonly { node: string; data: string }[]) {
    this.#holders = agents.map(({ node }) => node)
    this.#directories = agents.map(({ data }) => data)
  }

  log(task: string, at: string, lines: readonly string[]): StoredOutput {
    const content = jsonLines(lines.map((l, n) => ({ t: at, s: 'o', l, n: n + 1 })))
    const sealed = { sha256: hash('sha256', content), bytes: content.length }
    const base = join('streams', streamName({ task, attempt: 1, kind: 'log' }))
    this.#write(`${base}.jsonl`, content)
    this.#write(`${base}.sealed`, JSON.stringify(sealed))
    return { ...sealed, files: 1, holders: this.#holders }
  }

  /** Stores a tree of one file, which was modified at `time` (ms). */
  tree(path: string, content: string, time: number) {
    const pack = this.#blob(content)
    const { sha256, bytes } = pack
    const entry: TreeEntry = { path, type: 'file', mode: 0o644, mtime_us: time * 1000, bytes, sha256 }
    return { pack, manifest: this.#blob(jsonLines([{ ...entry, parts: [[sha256, 0, bytes]] }])) }
  }

  #blob(content: string) {
    const sha256 = hash('sha256', content)
    this.#write(join('blobs', sha256.slice(0, 2), sha256), content)
    return { sha256, bytes: content.length, holders: this.#holders }
  }

  #write(name: string, content: string): void {
    const [first = '', ...others] = this.#directories.map((data) => join(data, name))
    for (const file of [first, ...others]) mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
    writeFileSync(first, content, { mode: 0o600 })
    for (const other of others) linkSync(first, other)
  }
}
