import { Duplex } from 'node:stream'
import { expect, it } from 'vitest'
import { frame } from '../../raft/index.ts'
import { answerHello, protocols } from './hello.ts'

it('reads a hello that arrived in several pieces, and leaves what follows it', async () => {
  const theirs = { ...protocols, cluster: 'lab', member: 2, address: 'gpu-2:7460' }
  const text = Buffer.from(JSON.stringify(theirs))
  const socket = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() })
  for (const byte of frame(text.length, (writer) => writer.raw(text))) socket.push(Buffer.of(byte))
  socket.push('next')
  expect(await answerHello(socket, { ...theirs, member: 1 }, 2, 10_000)).toEqual(theirs)
  expect(String(socket.read())).toBe('next')
})
