import type { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { LogRecord } from '../../store/store.ts'
import { LogCursor, skipKept } from '../log/cursor.ts'
import { nanoseconds } from '../log/time.ts'
import type { LogResume } from '../runtime.ts'
import { type DockerEngine, statusOf } from './engine.ts'
import { exitOf } from './found.ts'
import { FrameParser, RecordMaker } from './frames.ts'

/**
 * Yields a container's output until it ends, from where an earlier read stopped. It survives restarts of the engine.
 */
export async function* logOf(
  engine: DockerEngine,
  container: string,
  resume: LogResume | null,
  signal: AbortSignal,
): AsyncIterable<LogRecord> {
  // Follows what is told in this call, to go on after it when the connection breaks.
  const cursor = LogCursor.resumed(resume)
  for (let [drained, begun] = [false, false]; !drained; begun = true) {
    signal.throwIfAborted()
    // Whether it had ended is asked first: then this reading is the whole of it.
    drained = (await exitOf(engine, container).catch(() => undefined)) !== undefined
    // A reading that was over before its time: the connection broke.
    if (begun && !drained) await delay(200, undefined, { signal })
    try {
      for await (const record of read(engine, container, cursor.resume(), drained, signal)) {
        cursor.keep(record.t)
        yield record
      }
    } catch (error) {
      signal.throwIfAborted()
      if (statusOf(error) === 404) return
      if (drained) await delay(200, undefined, { signal })
      drained = false
    }
  }
}

async function* read(
  engine: DockerEngine,
  container: string,
  from: LogResume | null,
  isOver: boolean,
  signal: AbortSignal,
): AsyncIterable<LogRecord> {
  const docker = await engine.client()
  const stream = (await docker.getContainer(container).logs({
    // Always as a stream: a log may be larger than memory. One that has ended closes by itself.
    follow: true,
    stdout: true,
    stderr: true,
    timestamps: true,
    ...(from?.since ? { since: engineTime(from.since) } : {}),
    abortSignal: signal,
  })) as unknown as Readable
  const stop = () => stream.destroy()
  signal.addEventListener('abort', stop)
  const isNew = skipKept(from)
  const [parser, maker] = [new FrameParser(), new RecordMaker()]
  try {
    for await (const chunk of stream)
      for (const frame of parser.push(chunk as Buffer))
        for (const record of maker.push(frame)) if (isNew(record.t)) yield record
    // A line without end is a record only when nothing can follow it.
    if (isOver) for (const record of maker.flush()) if (isNew(record.t)) yield record
  } finally {
    signal.removeEventListener('abort', stop)
    stream.destroy()
  }
}

/** Seconds since 1970 with nine decimals, as text: a number would lose the last ones. */
function engineTime(time: string): string {
  const ns = nanoseconds(time)
  return `${ns / 1_000_000_000n}.${String(ns % 1_000_000_000n).padStart(9, '0')}`
}
