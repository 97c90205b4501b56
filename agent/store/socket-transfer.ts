// Node moves a socket to another thread with dup(2), which clears close-on-exec. Every program that the agent starts
// would inherit the connection, and would keep it open after the agent has closed it.
import { type Server, Socket } from 'node:net'
import type { MessagePort, Transferable, Worker } from 'node:worker_threads'
import { closeAllOnExec } from './system-calls.ts'

/** Node's handle of a socket. Unlike a Server, it accepts no connections by itself. Once closed or moved, `fd` is negative. */
export interface Handle {
  readonly fd: number
  close(): void
}
export const handleOf = (owner: Server | Socket): Handle => (owner as unknown as { _handle: Handle })._handle

/**
 * Like `postMessage`. Use it for every message that may move a socket. Only the main thread may move one. If no
 * descriptor is free, it closes the socket and throws.
 */
export function postWithSockets(
  to: MessagePort | Worker,
  message: unknown,
  moved: readonly (Socket | Transferable)[] = [],
): void {
  const handles = moved.filter((one) => one instanceof Socket).map(handleOf)
  to.postMessage(message, moved as Transferable[])
  // If dup(2) fails, Node drops the message without an error, and leaves the descriptor open with no owner.
  const stuck = handles.filter(({ fd }) => fd >= 0)
  for (const handle of stuck) handle.close()
  if (stuck.length) throw new Error('cannot move a connection to another thread: too many open files')
  // Only the receiver learns the new descriptor, and this thread may start a program before then.
  if (handles.length) closeAllOnExec()
}
