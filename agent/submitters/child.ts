// The program that hosts one submitter. It exchanges lines of JSON with child-process.ts on file descriptor 3.
import { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'
import type { Connection, Submitter, SubmitterFactory } from './interface.ts'

interface Request {
  readonly id: number
  readonly method: 'open' | keyof Submitter
  readonly argument: unknown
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
    .then((result) => send({ id, result }))
    .catch((error?: { permanent?: unknown }) =>
      send({ id, error: textOf(error), permanent: error?.permanent === true }),
    )
})
