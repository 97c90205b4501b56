// A program that reads and writes the files of an NFS storage for the agent. Its argument is the `Connection`.
import { PassThrough } from 'node:stream'
import { ProblemError } from '../../../contract/api/problem.ts'
import { openRemote } from '../../external-storage/open.ts'
import type { Connection } from '../../external-storage/remote.ts'

const remote = openRemote(JSON.parse(process.argv[2] ?? '') as Connection)
/** The open listings and files, by the number that the agent has given them. */
const readers = new Map<number, AsyncIterator<unknown>>()
const writers = new Map<number, { body: PassThrough; done: Promise<void> }>()

const operations = {
  check: async () => (await remote).check(),
  delete: async (key: string) => (await remote).delete(key),
  async list(id: number, how: 'list' | 'children', key: string) {
    readers.set(id, (await remote)[how](key)[Symbol.asyncIterator]())
  },
  async read(id: number, key: string, range: { start: number; end: number } | undefined) {
    const { bytes, body } = await (await remote).read(key, range)
    // An error is thrown by the next read.
    const chunks = body.on('error', () => undefined)[Symbol.asyncIterator]()
    const close = async () => (body.destroy(), { done: true, value: undefined } as const)
    readers.set(id, { next: () => chunks.next(), return: close })
    return bytes
  },
  next: async (id: number) => readers.get(id)?.next(),
  async create(id: number, key: string) {
    const body = new PassThrough()
    const done = (await remote).write(key, body)
    done.catch(() => undefined)
    writers.set(id, { body, done })
  },
  async append(id: number, chunk: Uint8Array) {
    const writer = writers.get(id)
    // A failed write destroys the body, and `done` has the reason.
    await new Promise((resolve) => {
      const settle = () => resolve(writer?.body.off('close', settle))
      writer?.body.once('close', settle).write(chunk, settle)
    })
    if (writer?.body.destroyed) await writer.done
  },
  async commit(id: number) {
    writers.get(id)?.body.end()
    await writers.get(id)?.done
  },
  async close(id: number) {
    const reader = readers.get(id)
    const writer = writers.get(id)
    readers.delete(id)
    writers.delete(id)
    writer?.body.destroy(new Error('cancelled'))
    await Promise.allSettled([reader?.return?.(), writer?.done])
  },
}

export type Operations = typeof operations
export interface Call {
  readonly call: number
  readonly name: keyof Operations
  readonly args: unknown[]
}
export interface Reply {
  readonly call: number
  readonly value?: unknown
  readonly problem?: Pick<ProblemError, 'code' | 'message' | 'hint'>
}

process.on('message', ({ call, name, args }: Call) => {
  const reply = (result: Omit<Reply, 'call'>) => void process.send?.({ call, ...result })
  ;(operations[name] as (...all: unknown[]) => Promise<unknown>)(...args).then(
    (value) => reply({ value }),
    (error: unknown) => {
      const { code, message, hint } =
        error instanceof ProblemError ? error : new ProblemError('source_failed')
      reply({ problem: { code, message, hint } })
    },
  )
})
// An orderly exit would wait for the threads that a dead server blocks.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'))
