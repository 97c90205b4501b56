import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pino } from 'pino'
import { onTestFinished, vi } from 'vitest'
import type { LogRecord, Streams } from '../../store/store.ts'
import { Attempt } from '../attempt/attempt.ts'
import { defaultTiming, type TaskTracking, type Scalar } from '../attempt/context.ts'
import { AttemptFolders } from '../attempt/folders.ts'
import type { AttemptRecord, AttemptRecords } from '../attempt/records.ts'
import { EventCollector } from '../outputs/tfevents/collector.ts'
import { maskedCrc } from '../outputs/tfevents/records.ts'
import { taskRow, workloadRow } from './rows.ts'

const withCrc = (bytes: Buffer) =>
  Buffer.concat([bytes, Buffer.from(Uint32Array.of(maskedCrc(bytes)).buffer)])
export const header = (length: bigint) => withCrc(Buffer.from(BigUint64Array.of(length).buffer))
export const framed = (bytes: Buffer) => Buffer.concat([header(BigInt(bytes.length)), withCrc(bytes)])

/** Returns a collector for a new attempt's directory, and the points and log lines that it stores. */
export async function collectorRig(
  record: Partial<AttemptRecord> = {},
  keepPatience = 60_000,
  resume?: string,
) {
  const root = await mkdtemp(path.join(tmpdir(), 'events-'))
  onTestFinished(() => rm(root, { recursive: true }))
  const folders = new AttemptFolders(root)
  const task = taskRow()
  const points: (Scalar & { part: string | undefined })[] = []
  const notes: string[] = []
  const log = vi.fn<TaskTracking['log']>(async (_, all, part) =>
    points.push(...all.map((one) => ({ ...one, part }))),
  )
  const rewind = vi.fn<TaskTracking['rewind']>(async () => undefined)
  const media = vi.fn<TaskTracking['media']>(async () => undefined)
  const warn = vi.fn<TaskTracking['warn']>(async () => undefined)
  const append = async (_: unknown, lines: LogRecord[]) => notes.push(...lines.map(({ l }) => l))
  const attempt = new Attempt({ put: async () => undefined } as unknown as AttemptRecords, {
    task,
    workload: { ...workloadRow(), spec: { ...workloadRow().spec, resume } },
    record: record as AttemptRecord,
    found: undefined,
    limitSeconds: () => null,
  })
  const collector = new EventCollector(
    attempt,
    {
      folders,
      streams: { append } as unknown as Streams,
      log: pino({ enabled: false }),
      timing: { ...defaultTiming, retry: 1, keepPatience },
    },
    { live: { local: new Map() }, log, media, warn, rewind, startTensorBoard: async () => undefined },
  )
  return {
    root,
    folder: await folders.make(task.id, task.attempt, undefined),
    collector,
    points,
    notes,
    log,
    media,
    warn,
    rewind,
  }
}
