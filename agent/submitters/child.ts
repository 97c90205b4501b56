// The program that hosts one submitter. It exchanges lines of JSON with child-process.ts on file descriptor 3.
import { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'
import { z } from 'zod'
import { ComputeFinding } from '../../contract/kinds/compute.ts'
import type { Connection, Submitter, SubmitterFactory } from '../../contract/submitter.ts'

interface Request {
  readonly id: number
  readonly method: 'open' | keyof Submitter
  readonly argument: unknown
}

const ReplicaStatus = z.looseObject({
  job: z.string(),
  role: z.string(),
  index: z.int(),
  state: z.enum(['pending', 'running', 'ended']),
  exitCode: z.int().optional(),
  cause: z.enum(['unschedulable', 'quota', 'image_pull', 'oom', 'evicted', 'failed']).optional(),
  detail: z
    .string()
    .transform((text) => text.slice(0, 2000))
    .optional(),
  address: z.string().max(253).optional(),
  instance: z.string().max(64).optional(),
})

const results = {
  open: z.unknown(),
  check: z.array(ComputeFinding).max(100),
  submit: z.object({ notes: z.array(z.string().max(2000)).max(10) }).catch({ notes: [] }),
  observe: z.array(z.looseObject({ name: z.string(), replicas: z.array(ReplicaStatus) })),
  logs: z.string(),
  usage: z.object({ cpuSeconds: z.number().min(0), memory: z.number().min(0) }).nullable(),
  stop: z.unknown(),
}

/** Results are validated in this process, because the errors of a large result can take much memory. */
function checked({ method }: Request, result: unknown): unknown {
  const { data, error } = results[method].safeParse(result)
  const issue = error?.issues[0]
  if (!issue) return data
  throw new Error(
    `The submitter returned an invalid result at ${[method, ...issue.path].join('.')}: ${issue.message}.`,
  )
}

const channel = new Socket({ fd: 3 })
const send = (message: object) => void channel.write(`${JSON.stringify(message)}\n`)
const textOf = (error: unknown) => String((error as Error | null)?.message || error).slice(0, 2000)
let submitter: Submitter

async function run({ id, method, argument }: Request): Promise<unknown> {
  if (method === 'check') return submitter.check((step) => send({ id, step: step.slice(0, 200) }))
  if (method !== 'open') return submitter[method](argument as never)
  const module = (await import(pathToFileURL(process.argv[2] ?? '').href)) as { default: SubmitterFactory }
  submitter = module.default(argument as Connection)
  return null
}

// The process group includes the programs that the submitter has started.
channel.on('close', () => process.kill(-process.pid, 'SIGKILL'))
process.on('uncaughtException', (error) => send({ id: 0, error: textOf(error) }))
createInterface(channel).on('line', (line) => {
  const request = JSON.parse(line) as Request
  const { id } = request
  run(request)
    .then((result) => send({ id, result: checked(request, result) }))
    .catch((error?: { permanent?: unknown }) =>
      send({ id, error: textOf(error), permanent: error?.permanent === true }),
    )
})
