import { buffer } from 'node:stream/consumers'
import { type Actor, ProblemError } from '../../../contract/index.ts'
import { UserSlots } from '../../api/access/user-slots.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { awaitTurn } from '../../daemon/event-loop.ts'
import { parseUntrustedJson } from '../../../contract/api/untrusted-json.ts'
import type { RunHeader } from '../../tracking/sqlite/runs.ts'

export const manifestName = 'wandb_manifest.json'
const mostBytes = 16 * 1024 ** 2
const mostFiles = 100_000

export interface ManifestEntry {
  readonly name: string
  /** MD5 in base64. */
  readonly digest: string
  readonly size: number
  /** Whether the file is elsewhere, such as in a bucket. The client fetches it by itself. */
  readonly isReference: boolean
  /** The version that the file was uploaded to, as the client knows its ID. */
  readonly uploadedTo: string | undefined
}

const tooManyFiles = (name: string) =>
  new ProblemError('too_large', `Artifact ${name} has too many files.`, {
    hint: 'Pack them into an archive, or use `submarine dataset`.',
  })

/** Reads the lists of files of artifacts. It checks no permissions. */
export class Manifests {
  readonly #deps: ServiceDeps
  readonly #turns = new UserSlots(1, 'artifacts being read on one agent', 256)
  /** A download asks for the same manifest once for each page or file. */
  #last: { sha256: string; entries: readonly ManifestEntry[] } | undefined

  constructor(deps: ServiceDeps) {
    this.#deps = deps
  }

  /** Throws ProblemError `not_found`, `too_large` or `invalid_request`. */
  read(user: Actor, { id, name }: RunHeader): Promise<readonly ManifestEntry[]> {
    return this.#turns.run(user, async () => {
      const file = await this.#deps.tracking.read('file', id, manifestName)
      if (!file) throw new ProblemError('not_found', `Artifact ${name} is incomplete, or has expired.`)
      if (file.bytes > mostBytes) throw tooManyFiles(name)
      if (this.#last?.sha256 === file.sha256) return this.#last.entries
      const text = String(await buffer((await this.#deps.blobs.open(file.sha256, file.holders)).body))
      await awaitTurn()
      this.#last = { sha256: file.sha256, entries: entriesOf(text, name) }
      return this.#last.entries
    })
  }
}

function entriesOf(text: string, artifact: string): ManifestEntry[] {
  try {
    const { contents } = parseUntrustedJson(text, 5 * mostFiles) as {
      contents: Record<string, Record<string, unknown>>
    }
    if (Object.keys(contents).length > mostFiles) throw tooManyFiles(artifact)
    return Object.entries(contents).map(([name, { digest, size, ref, birthArtifactID }]) => ({
      name,
      digest: String(digest),
      size: Number(size) || 0,
      isReference: !!ref,
      uploadedTo: typeof birthArtifactID === 'string' ? birthArtifactID : undefined,
    }))
  } catch (cause) {
    if (cause instanceof ProblemError) throw cause
    throw new ProblemError('invalid_request', `The manifest of artifact ${artifact} is malformed.`, { cause })
  }
}
