import { execFileSync } from 'node:child_process'

/** Starts a program, and returns the sockets that it has inherited besides its standard streams, one per line. */
export const socketsOfNewChild = (): string =>
  execFileSync('find', ['/proc/self/fd/', '-lname', 'socket:*', '!', '-name', '[012]'], { encoding: 'utf8' })
