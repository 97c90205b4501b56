import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

/** Starts a program at once, and returns the sockets that it has inherited besides its standard streams, one per line. */
export async function socketsOfNewChild(): Promise<string> {
  const words = ['/proc/self/fd/', '-lname', 'socket:*', '!', '-name', '[012]']
  return (await promisify(execFile)('find', words)).stdout
}
