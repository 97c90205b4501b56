// A remote shell between the tasks of one gang, so that an image needs no sshd and no keys for MPI.
// Usage: submarine-rsh --listen ADDRESS PORT
//        submarine-rsh [-OPTION]... HOST COMMAND...
// The connection is TLS with SUBMARINE_GANG_KEY as its pre-shared key (RFC 4279), which authenticates both sides.
// The client sends the command as a line of JSON, then its stdin. The server answers with lines of JSON.
import { Buffer } from 'node:buffer'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import process from 'node:process'
import { createInterface } from 'node:readline'
import { setTimeout as delay } from 'node:timers/promises'
import tls from 'node:tls'

const { env, argv, stdin, stdout, stderr } = process
const psk = Buffer.from(env.SUBMARINE_GANG_KEY ?? '', 'hex')
const cipher = { ciphers: 'ECDHE-PSK-CHACHA20-POLY1305', maxVersion: 'TLSv1.2' }
/** The exit code of ssh for its own errors. */
const failed = 255

function fail(text) {
  stderr.write(`submarine-rsh: ${text}\n`)
  process.exit(failed)
}

function run(socket, command) {
  const child = spawn('/bin/sh', ['-c', command], {
    env: { ...env, LD_PRELOAD: env.SUBMARINE_LD_PRELOAD, NODE_OPTIONS: env.SUBMARINE_NODE_OPTIONS },
  })
  for (const name of ['stdout', 'stderr'])
    child[name].on('data', (bytes) => {
      if (socket.write(`${JSON.stringify({ [name]: bytes.toString('base64') })}\n`)) return
      child[name].pause()
      socket.once('drain', () => child[name].resume())
    })
  socket.pipe(child.stdin).on('error', () => undefined)
  child.on('error', () => socket.destroy())
  child.on('close', (code) => socket.end(`${JSON.stringify({ exit: code ?? failed })}\n`))
  socket.on('close', () => child.kill('SIGHUP'))
}

function serve(socket) {
  let head = Buffer.alloc(0)
  socket.on('error', () => undefined)
  socket.on('data', function read(bytes) {
    head = Buffer.concat([head, bytes])
    const end = head.indexOf('\n')
    if (end < 0) return
    socket.off('data', read).pause()
    socket.unshift(head.subarray(end + 1))
    run(socket, JSON.parse(head.subarray(0, end).toString()))
  })
}

function listen(address, port) {
  // This removes Node's own handler, so that supervise.bash stops the MPI processes before their connections close.
  process.on('SIGTERM', fail).off('SIGTERM', fail)
  const options = { ...cipher, pskCallback: () => psk, allowHalfOpen: true, handshakeTimeout: 10_000 }
  const server = tls.createServer(options, serve)
  server.maxConnections = 256
  server.on('tlsClientError', (_, socket) => socket.destroy())
  server.on('error', (error) => fail(`cannot listen on ${address}:${port}: ${error.message}`))
  server.listen(port, address, () =>
    stdout.write('Ready. The output of all MPI processes is in the log of rank 0.\n'),
  )
}

/** Waits for a task that has not started yet. If that task fails, the cluster stops this one. */
async function dial(name, host, port) {
  const pskCallback = () => ({ psk, identity: 'gang' })
  for (let tries = 1; ; tries++) {
    const socket = tls.connect({ ...cipher, host, port, pskCallback, checkServerIdentity: () => undefined })
    try {
      await once(socket, 'secureConnect')
      return socket
    } catch (error) {
      if (error.code !== 'ECONNREFUSED')
        fail(`cannot connect to ${name} at ${host}:${port}: ${error.message.trim()}. Check the firewall.`)
      if (tries === 50) stderr.write(`Waiting for ${name} to start …\n`)
      await delay(200)
    }
  }
}

async function call(args) {
  const [name, ...words] = args.slice(args.findIndex((word) => !word.startsWith('-')))
  const hosts = (env.SUBMARINE_RSH_HOSTS ?? '').split(',').map((entry) => entry.split('='))
  const [, host, port] = hosts.find(([known]) => known === name) ?? []
  if (!host) fail(`unknown host ${name}. The hosts are ${hosts.map(([known]) => known).join(', ')}.`)
  const socket = await dial(name, host, Number(port))
  socket.on('error', (error) => fail(`lost the connection to ${name}: ${error.message}`))
  socket.write(`${JSON.stringify(words.join(' '))}\n`)
  stdin.pipe(socket)
  for await (const line of createInterface({ input: socket })) {
    const answer = JSON.parse(line)
    if ('exit' in answer) return stdout.write('', () => process.exit(answer.exit))
    const [stream, text] = 'stdout' in answer ? [stdout, answer.stdout] : [stderr, answer.stderr]
    stream.write(Buffer.from(text, 'base64'))
  }
  fail(`lost the connection to ${name}.`)
}

if (psk.length < 32) fail('SUBMARINE_GANG_KEY is not set. Run this command in an experiment of type mpi.')
if (argv[2] === '--listen') listen(argv[3], Number(argv[4]))
else await call(argv.slice(2))
