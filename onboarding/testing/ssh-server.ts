// An SSH server on loopback that runs commands in the local shell. Behaviour that depends on OpenSSH is tested on full
// hosts (test/onboarding).
import { spawn } from 'node:child_process'
import { closeSync, fstatSync, openSync, statSync, writeSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import ssh2, { type Connection, type ServerChannel, type SFTPWrapper } from 'ssh2'

const { OPEN_MODE, STATUS_CODE } = ssh2.utils.sftp

export interface SshServer {
  readonly target: string
  readonly port: number
  readonly password: string
  /** Drops all connections, to simulate a network failure. */
  readonly cut: () => void
  readonly close: () => Promise<void>
  /** Bytes that were written by SFTP so far. */
  readonly written: () => number
}

/** Generates a key pair. It retries because ssh2 drops a leading zero byte, which makes one key in 256 unreadable. */
export function newKeys(passphrase?: string): { private: string; public: string } {
  const options = passphrase === undefined ? undefined : { passphrase, cipher: 'aes256-ctr', rounds: 1 }
  for (;;) {
    const keys = ssh2.utils.generateKeyPairSync('ed25519', options)
    if (!(ssh2.utils.parseKey(keys.private, passphrase) instanceof Error)) return keys
  }
}
export const newHostKey = (): string => newKeys().private

/**
 * Accepts `root` with the given password or public key. `greeting` simulates the output of shell startup files. With
 * `respond`, scripts do not run, and print what it returns.
 */
export async function startSshServer({
  hostKey = newHostKey(),
  publicKey,
  port = 0,
  greeting = '',
  respond,
}: {
  hostKey?: string
  publicKey?: string
  port?: number
  greeting?: string
  respond?: (script: string) => string
} = {}): Promise<SshServer> {
  const password = 'right'
  const open = new Set<Connection>()
  let written = 0
  const known = publicKey === undefined ? undefined : ssh2.utils.parseKey(publicKey)
  const server = new ssh2.Server({ hostKeys: [hostKey] }, (client) => {
    open.add(client)
    client.on('error', () => undefined).on('close', () => open.delete(client))
    client.on('authentication', (attempt) => {
      if (attempt.method === 'password' && attempt.password === password) attempt.accept()
      else if (
        attempt.method === 'publickey' &&
        known &&
        !(known instanceof Error) &&
        attempt.key.data.equals(known.getPublicSSH())
      )
        attempt.accept()
      else attempt.reject(['password', 'publickey'])
    })
    client.on('session', (accept) => {
      const session = accept()
      session.on('exec', (take, _refuse, { command }) =>
        respond
          ? answer(take(), respond)
          : run(take(), greeting ? `echo '${greeting}'; ${command}` : command),
      )
      session.on('sftp', (take) => serveFiles(take(), (bytes) => (written += bytes)))
    })
  })
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve))
  const { port: taken } = server.address() as AddressInfo
  const cut = () => open.forEach((client) => client.end())
  return {
    target: `root@127.0.0.1:${taken}`,
    port: taken,
    password,
    cut,
    written: () => written,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        cut()
      }),
  }
}

function answer(channel: ServerChannel, respond: (script: string) => string): void {
  let script = ''
  channel.on('data', (data: Buffer) => (script += String(data)))
  channel.on('end', () => {
    channel.write(`submarine: begins\n${respond(script)}`)
    channel.exit(0)
    channel.end()
  })
}

function run(channel: ServerChannel, command: string): void {
  const child = spawn('/bin/sh', ['-c', command], {
    env: { PATH: `${import.meta.dirname}/bin:/usr/bin:/bin`, SSH_CONNECTION: '127.0.0.1 1 127.0.0.1 2' },
  })
  child.stdin.on('error', () => undefined)
  channel.pipe(child.stdin)
  child.stdout.pipe(channel, { end: false })
  child.stderr.pipe(channel.stderr, { end: false })
  child.on('close', (code) => {
    channel.exit(code ?? 1)
    channel.end()
  })
}

/** Implements the subset of SFTP that an upload needs. */
function serveFiles(sftp: SFTPWrapper, count: (bytes: number) => void): void {
  const handle = (file: number) => Buffer.from([file >> 8, file & 255])
  const fileOf = (given: Buffer) => given.readUInt16BE(0)
  const attempt = (id: number, job: () => void) => {
    try {
      job()
    } catch (error) {
      const missing = (error as NodeJS.ErrnoException).code === 'ENOENT'
      sftp.status(id, missing ? STATUS_CODE.NO_SUCH_FILE : STATUS_CODE.FAILURE)
    }
  }
  sftp.on('OPEN', (id, name, flags) =>
    attempt(id, () => sftp.handle(id, handle(openSync(name, flags & OPEN_MODE.TRUNC ? 'w' : 'r+')))),
  )
  sftp.on('WRITE', (id, given, offset, data) =>
    attempt(id, () => {
      writeSync(fileOf(given), data, 0, data.length, offset)
      count(data.length)
      sftp.status(id, STATUS_CODE.OK)
    }),
  )
  sftp.on('STAT', (id, name) => attempt(id, () => sftp.attrs(id, attributes(statSync(name)))))
  sftp.on('FSTAT', (id, given) => attempt(id, () => sftp.attrs(id, attributes(fstatSync(fileOf(given))))))
  sftp.on('CLOSE', (id, given) =>
    attempt(id, () => {
      closeSync(fileOf(given))
      sftp.status(id, STATUS_CODE.OK)
    }),
  )
}

const attributes = ({ mode, uid, gid, size, atimeMs, mtimeMs }: ReturnType<typeof statSync> & object) => ({
  mode: Number(mode),
  uid: Number(uid),
  gid: Number(gid),
  size: Number(size),
  atime: Number(atimeMs) / 1000,
  mtime: Number(mtimeMs) / 1000,
})
