// The client sends new lines of its history, its system metrics and its summary every few seconds, and else a heartbeat.
import { z } from 'zod'
import { crashedTag, heartbeatAttribute } from '../../../contract/tracking/run.ts'
import { parse } from '../mlflow/route.ts'
import { type Context, fieldOf, now } from './context.ts'
import { RowWriter } from './row-writer.ts'

const Lines = z
  .object({
    offset: z.int().min(0).max(2e9).default(0),
    content: z.custom<string[]>(
      (lines) => Array.isArray(lines) && lines.every((one) => typeof one === 'string'),
      'expected a list of strings',
    ),
  })
  .default({ offset: 0, content: [] })
const Request = z.object({
  files: z
    .object({ 'wandb-history.jsonl': Lines, 'wandb-events.jsonl': Lines, 'wandb-summary.json': Lines })
    .prefault({}),
  complete: z.boolean().nullish(),
  exitcode: z.int().nullish(),
})

const heartbeatMs = 60_000

/** Stores one request. It can be repeated. What is malformed or over a limit is skipped with a warning on the run. */
export async function receiveLines(context: Context, id: string, body: unknown): Promise<void> {
  const { runs } = context
  // The end of a run would otherwise wait until all of its points have reached the other nodes.
  const caller = { ...context.caller, skipsResults: true }
  const { files, complete, exitcode } = parse(Request, body)
  await runs.find(caller, id, 'write')
  const run = await runs.load(caller, id)
  const heartbeat = Number(fieldOf(run, 'attribute', heartbeatAttribute) ?? 0)
  // The run has been resumed, or its client is back after it was taken for crashed.
  if (!heartbeat || run.status !== 'RUNNING') await runs.change(caller, id, { status: 'RUNNING' })
  if (now(context) - heartbeat > heartbeatMs)
    await runs.append(
      caller,
      id,
      [],
      [
        ['attribute', heartbeatAttribute, String(now(context))],
        ['tag', crashedTag, null],
      ],
    )
  const writer = new RowWriter(context, run)
  await writer.addHistory(files['wandb-history.jsonl'])
  await writer.addSystemMetrics(files['wandb-events.jsonl'])
  await writer.addSummary(files['wandb-summary.json'].content.at(-1), !!complete)
  await writer.flush()
  await writer.warnings.save(context, id)
  if (!complete) return
  // The client reports 255 after Ctrl-C.
  const status = !exitcode ? 'FINISHED' : exitcode === 255 ? 'KILLED' : 'FAILED'
  await Promise.all([
    runs.append(caller, id, [], [['attribute', heartbeatAttribute, null]]),
    runs.change(caller, id, { status, end_time: writer.endTime }),
  ])
}
