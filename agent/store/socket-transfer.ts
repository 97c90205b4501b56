// Node moves a socket to another thread with dup(2), which clears close-on-exec. Every program that the agent starts
// would inherit the connection, and would keep it open after the agent has closed it.
import { Socket } from 'node:net'
import type { MessagePort, Transferable, Worker } from 'node:worker_threads'
import { closeAllOnExec } from './system-calls.ts'

/** Like `postMessage`. Use it for every message that may move a socket. Only the main thread may move one. */
export function postWithSockets(
  to: MessagePort | Worker,
  message: unknown,
  moved: readonly (Socket | Transferable)[] = [],
): void {
  to.postMessage(message, moved as readonly Transferable[])
  // Only the receiver learns the new descriptor, and this thread may start a program before then.
  if (moved.some((one) => one instanceof Socket)) closeAllOnExec()
}
