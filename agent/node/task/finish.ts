import path from 'node:path'
import type { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { Logger } from 'pino'
import type { StoredOutput } from '../../state/state.ts'
import { Provisional } from '../../store/provisional.ts'
import type { Blobs, Streams } from '../../store/store.ts'
import { attemptKey } from '../key.ts'
import { rfc3339 } from '../log/time.ts'
import { absent } from '../files.ts'
import { timeLimited } from '../../time-limit.ts'
import { collect } from './collect.ts'
import type { AttemptFolders } from './folders.ts'
import { lastMetrics } from './last-metrics.ts'
import { opendir, stat } from 'node:fs/promises'

export interface FinishOptions {
  readonly blobs: Pick<Blobs, 'put' | 'read' | 'replicate' | 'sweep'>
  readonly streams: Pick<Streams, 'append' | 'seal' | 'size' | 'read'>
  readonly folders: AttemptFolders
  readonly node: string
  /** For files that exist for a moment. */
  readonly scratch: string
  readonly log: Pick<Logger, 'warn'>
  /** How long a second node may be waited for, ms, before what one node holds is reported. */
  readonly copyMs?: number
  /** How long to try again when output cannot be kept (a full disk), ms. */
  readonly patienceMs?: number
  /** Shortens that time to a thirtieth when it returns true. */
  readonly isUrgent?: () => boolean
  readonly retryMs?: number
  /** What else people should find in its log. */
  readonly notes?: readonly string[]
}

export interface Finished {
  readonly artifacts: StoredOutput | null
  readonly log: StoredOutput | null
  readonly metrics: StoredOutput | null
  /** Set when the output could not be kept: where it lies on this host, and why. */
  readonly rescued: { readonly folder: string; readonly why: string } | null
}

/** Saves the files, log and metrics of an ended attempt, on two nodes if possible. */
export async function finish(
  task: string,
  attempt: number,
  options: FinishOptions,
  signal: AbortSignal,
): Promise<Finished> {
  await note(task, attempt, options.notes ?? [], options)
  // Nobody gets its place before all is kept, so what can be done at once is.
  const [output, metrics] = await Promise.all([
    keepOutput(task, attempt, options, signal),
    sealMetrics({ task, attempt, kind: 'metrics' }, options, signal),
  ])
  return {
    artifacts: output.kept,
    log: await seal({ task, attempt, kind: 'log' }, options, signal),
    metrics,
    rescued: output.rescued,
  }
}

async function keepOutput(task: string, attempt: number, options: FinishOptions, signal: AbortSignal) {
  const { blobs, folders, node, scratch, log, copyMs = 30_000, retryMs = 5000 } = options
  const folder = folders.of(task, attempt).output
  if (!(await stat(folder).catch(absent))) return { kept: null, rescued: null }
  const files = new Provisional(blobs)
  const kept = {
    put: (source: Readable) => files.put(source),
    replicate: (...args: Parameters<Blobs['replicate']>) => blobs.replicate(...args),
  }
  const draft = path.join(scratch, `${attemptKey(task, attempt)}.manifest`)
  for (const began = Date.now(); ;) {
    signal.throwIfAborted()
    try {
      const collected = await collect(folder, { blobs: kept, node, draft, patienceMs: copyMs, signal })
      await note(task, attempt, collected.notes, options)
      return { kept: collected.kept, rescued: null }
    } catch (error) {
      signal.throwIfAborted()
      // With nothing to save, a full disk must not keep the task from ending.
      if (await isEmpty(folder)) return { kept: null, rescued: null }
      log.warn({ err: error, task }, 'failed to save the output; retrying')
      if (Date.now() - began > (options.patienceMs ?? 300_000) / (options.isUrgent?.() ? 30 : 1)) {
        files.undo()
        const why = error instanceof Error ? error.message : String(error)
        return { kept: null, rescued: { folder: await folders.rescue(task, attempt), why } }
      }
    }
    await delay(retryMs, undefined, { signal })
  }
}

async function isEmpty(folder: string): Promise<boolean> {
  for await (const _ of await opendir(folder)) return false
  return true
}

/** What was left out is said where people look when they miss it. */
async function note(
  task: string,
  attempt: number,
  notes: readonly string[],
  { streams, log }: FinishOptions,
): Promise<void> {
  if (notes.length === 0) return
  const t = rfc3339(BigInt(Date.now()) * 1_000_000n)
  const records = notes.map((text) => ({ t, s: 'e' as const, l: `[submarine] ${text}` }))
  await streams
    .append({ task, attempt, kind: 'log' }, records, 1)
    .catch((error: unknown) => log.warn({ err: error, task }, 'failed to log the files that were not saved'))
}

/** With what lists show of them. */
async function sealMetrics(
  key: Parameters<Streams['seal']>[0],
  options: FinishOptions,
  signal: AbortSignal,
): Promise<StoredOutput | null> {
  const kept = await seal(key, options, signal)
  const last = kept && (await lastMetrics(key, options.streams).catch(() => undefined))
  return kept && last ? { ...kept, last } : kept
}

async function seal(
  key: Parameters<Streams['seal']>[0],
  { streams, log, copyMs = 30_000 }: FinishOptions,
  signal: AbortSignal,
): Promise<StoredOutput | null> {
  if ((await streams.size(key)) === undefined) return null
  try {
    const patience = timeLimited(signal, copyMs)
    const { sha256, bytes, holders } = await streams.seal(key, patience)
    return { files: 1, bytes, sha256, holders }
  } catch (error) {
    signal.throwIfAborted()
    log.warn({ err: error, task: key.task, kind: key.kind }, 'failed to seal a stream')
    return null
  }
}
