import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { Duplex } from 'node:stream'
import tls from 'node:tls'
import { parseTarget, routeArguments } from './ssh-target.ts'

/** Joins a program's stdin and stdout. If the program fails, the stream fails with the end of its stderr. */
export function streamOf(child: ChildProcessWithoutNullStreams, prefix = ''): Duplex {
  let errors = ''
  const stream = new Duplex({
    read: () => void child.stdout.resume(),
    write: (chunk: Buffer, _encoding, done) => void child.stdin.write(chunk, () => done()),
    final: (done) => void child.stdin.end(() => done()),
    destroy: (error, done) => {
      child.kill()
      for (const pipe of child.stdio) pipe?.destroy()
      done(error)
    },
  })
  // The exit code reports a broken pipe.
  child.stdin.on('error', () => undefined)
  child.stdout.on('data', (chunk) => stream.push(chunk) || child.stdout.pause())
  child.stderr.on('data', (chunk) => (errors = (errors + String(chunk)).slice(-500)))
  child.on('error', (error) => stream.destroy(error))
  child.on('close', (code) => {
    const reason = errors.replace(/\.?\s*$/, '').replace(/\.?[\r\n]+/g, '; ')
    if (code === 0) stream.push(null)
    else stream.destroy(new Error(prefix + (reason || `${child.spawnfile} exited with code ${code}`)))
  })
  return stream.once('end', () => stream.destroy())
}

/** Opens a TCP connection with `ssh -W`. `route` lists SSH destinations, separated by commas as in ProxyJump. */
export function forward(route: string, host: string, port: number, options: string[] = []): Duplex {
  const to = `[${parseTarget(host).host}]:${port}`
  return streamOf(
    spawn('ssh', [...options, '-W', to, ...routeArguments(route)], { windowsHide: true }),
    `ssh ${route}: `,
  )
}

/** Opens a TLS connection through an SSH route. It never prompts, because a command opens many connections. */
export function tlsThrough(
  route: string,
  { hostname, port }: Pick<URL, 'hostname' | 'port'>,
  options: tls.ConnectionOptions,
): tls.TLSSocket {
  const socket = forward(route, hostname, Number(port || 443), ['-o', 'BatchMode=yes'])
  const secure = tls.connect({ ...options, host: hostname.replace(/[[\]]/g, ''), socket })
  // Short enough to fail over to another agent within one command.
  const timer = setTimeout(() => secure.destroy(new Error(`timed out through ssh ${route}`)), 9000)
  socket.on('error', (error) => secure.destroy(error))
  secure.once('secureConnect', () => clearTimeout(timer))
  return secure.once('close', () => {
    clearTimeout(timer)
    socket.destroy()
  })
}
