import type { Socket } from 'node:net'

const chunks = Buffer.from('1\r\n\n\r\n'.repeat(100_000))

/** Sends HTTP chunks of one byte as fast as the socket takes them, until it closes. */
export function sendTinyChunks(socket: Socket): void {
  socket.write(chunks, (error) => error ?? setImmediate(sendTinyChunks, socket))
}
