// The program behind port-holder.ts. Node passes sockets only over its IPC channel, and a process has one such channel to
// its parent. The sockets therefore travel like this: hold -> send -> (Unix socket) -> relay -> send -> (IPC) -> agent.
import { execFile, spawnSync } from 'node:child_process'
import { createServer, Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'

/** Clients wait at most this long for the next agent. */
const longestHoldMs = 60_000
/** Descriptor 3 is the way to the receiver. The listening sockets follow. */
const firstFd = 4

const handleOf = (socket: Socket) => (socket as unknown as { _handle: Socket & { fd: number } })._handle

/** Runs `send` with `channel` as its IPC channel, and exits. */
function sendOver(channel: number, sockets: ReadonlyMap<string, number>): never {
  spawnSync(process.execPath, [import.meta.filename, 'send', ...sockets.keys()], {
    stdio: ['ignore', 'ignore', 'inherit', channel, ...sockets.values()],
    env: { ...process.env, NODE_CHANNEL_FD: '3' },
    timeout: 10_000,
  })
  process.exit(0)
}

async function send(names: readonly string[]): Promise<void> {
  for (const [at, name] of names.entries()) {
    const socket = new Socket({ fd: firstFd + at, readable: false, writable: false })
    // The channel must stay open until the receiver has acknowledged the previous socket.
    process.channel?.ref()
    await new Promise((sent) => process.send?.(name, handleOf(socket), {}, sent))
  }
  process.disconnect?.()
}

function relay(): void {
  const sockets = new Map<string, number>()
  process.on('message', (name: string, handle) => sockets.set(name, (handle as unknown as { fd: number }).fd))
  process.on('disconnect', () => sendOver(3, sockets))
}

/** `service` is `systemd`, or the PID of the supervisor script. */
async function isRestarting(service: string): Promise<boolean> {
  if (service !== 'systemd') return process.kill(Number(service), 0)
  const args = ['show', '--property=ActiveState,Job', 'submarine.service']
  const { stdout } = await promisify(execFile)('systemctl', args, { timeout: 10_000 })
  return !/^ActiveState=(inactive|failed)$/m.test(stdout) || /^Job=\d/m.test(stdout)
}

async function hold([service = '', ...names]: readonly string[]): Promise<void> {
  const sockets = new Map(names.map((name, at) => [name, firstFd + at]))
  createServer({ pauseOnConnect: true }, (agent) => sendOver(handleOf(agent).fd, sockets)).listen({ fd: 3 })
  while (performance.now() < longestHoldMs && (await isRestarting(service).catch(() => false)))
    await delay(500)
  process.exit(0)
}

const [mode, ...args] = process.argv.slice(2)
if (mode === 'hold') await hold(args)
else if (mode === 'send') await send(args)
else relay()
