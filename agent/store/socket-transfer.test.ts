import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { commands } from '../../test/setup/needs.ts'
import { onOldKernel } from './testing/old-kernel.ts'

const moveAndStart = `
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { postWithSockets } from './socket-transfer.ts'
import { socketsOfNewChild } from './testing/inherited-sockets.ts'
const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1')
await once(server, 'listening')
const { port1, port2 } = new MessageChannel()
for (const round of [1, 2]) {
  connect(server.address().port, '127.0.0.1')
  const [socket] = await once(server, 'connection')
  postWithSockets(port1, socket, [socket])
  console.log(round, JSON.stringify(await socketsOfNewChild()))
}
port2.close()
process.exit()`

test(
  'a program inherits no connection that has just moved, also before Linux 5.11',
  { ...commands('python3'), timeout: 30_000 },
  async () => {
    const words = onOldKernel(process.execPath, '--input-type=module', '--eval', moveAndStart)
    const { stdout } = await promisify(execFile)('python3', words, { cwd: import.meta.dirname })
    expect(stdout).toBe('1 ""\n2 ""\n')
  },
)
