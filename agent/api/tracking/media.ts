import { buffer } from 'node:stream/consumers'
import pLimit from 'p-limit'
import type { Actor } from '../../../contract/index.ts'
import {
  longestText,
  type MediaEntry,
  type MediaKey,
  type MediaRequest,
  type RunMedia,
} from '../../../contract/tracking/media.ts'
import type { RunFiles } from './files.ts'
import type { RunQueries } from './queries.ts'
import type { RunService } from './runs.ts'

/** The texts that one request reads from files. */
const mostTexts = 200

/** Reads the images, audio, texts, histograms and tables of runs. `RunService.appendMedia` stores them. */
export class RunMediaService {
  readonly #runs: RunService
  readonly #queries: RunQueries
  readonly #files: RunFiles

  constructor(runs: RunService, queries: RunQueries, files: RunFiles) {
    this.#runs = runs
    this.#queries = queries
    this.#files = files
  }

  async keys(actor: Actor, refs: readonly string[]): Promise<{ items: MediaKey[] }> {
    return { items: await this.#queries.read(actor, 'mediaKeys', await this.#idsOf(actor, refs)) }
  }

  async entries(actor: Actor, { runs, ...query }: MediaRequest): Promise<{ items: RunMedia[] }> {
    const found = await this.#queries.read(actor, 'media', await this.#idsOf(actor, runs), query)
    const [limit, each] = [pLimit(8), Math.floor(mostTexts / runs.length)]
    const items = found.map(async ({ run, steps, entries }) => {
      if (!entries.some(textPathOf)) return { run, steps, entries }
      return {
        run,
        steps,
        entries: await limit.map(entries.slice(-each), (one) => this.#withText(actor, run, one)),
      }
    })
    return { items: await Promise.all(items) }
  }

  async #idsOf(actor: Actor, refs: readonly string[]): Promise<string[]> {
    const caller = await this.#runs.reader(actor)
    return Promise.all(refs.map(async (ref) => (await this.#runs.find(caller, ref, 'read')).id))
  }

  /** A file that is too long or cannot be read is offered for download instead. */
  async #withText(actor: Actor, run: string, entry: MediaEntry): Promise<MediaEntry> {
    const path = textPathOf(entry)
    const read = async (file: Awaited<ReturnType<RunFiles['download']>>) =>
      (file.bytes ?? Infinity) > longestText ? undefined : String(await buffer(await file.open()))
    const text =
      path &&
      (await this.#files
        .download(actor, run, path)
        .then(read)
        .catch(() => undefined))
    return text === undefined ? entry : { ...entry, media: { type: 'text', text } }
  }
}

const textPathOf = ({ media }: MediaEntry): string | undefined =>
  media.type === 'file' && media.files.length === 1 && /\.(txt|md)$/i.test(media.files[0]?.path ?? '')
    ? media.files[0]?.path
    : undefined
