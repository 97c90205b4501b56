import { type FileHandle, open } from 'node:fs/promises'
import type { Client, SFTPWrapper } from 'ssh2'
import { message } from '../../contract/messages/hosts.ts'
import { HostError } from '../../client/host-error.ts'

const chunk = 32 * 1024
/** The number of concurrent writes, which hides network latency. */
const window = 64

export interface File {
  readonly from: string
  readonly to: string
  readonly bytes: number
}

/**
 * Uploads a file over SFTP and reports the bytes sent. It resumes a partial upload, but resends the last window of writes,
 * which may have holes. Throws HostError.
 */
export async function upload(client: Client, file: File, progress: (done: number) => void): Promise<void> {
  const lost = Promise.withResolvers<never>()
  const giveUp = () => lost.reject(new HostError('connection_lost', message('ssh.lost')))
  // ssh2 never calls back the writes that were in flight when the connection closed.
  client.once('close', giveUp)
  await Promise.race([send(client, file, progress), lost.promise]).finally(() => client.off('close', giveUp))
}

async function send(
  client: Client,
  { from, to, bytes }: File,
  progress: (done: number) => void,
): Promise<void> {
  const sftp = await openSftp(client)
  const file = await open(from)
  try {
    const there = await sizeOf(sftp, to)
    const start = there > bytes ? 0 : Math.max(0, there - chunk * window)
    const handle = await call<Buffer>((done) => sftp.open(to, there === 0 ? 'w' : 'r+', 0o600, done))
    await sendFrom({ sftp, file, handle, bytes }, start - (start % chunk), progress)
    await call<void>((done) => sftp.close(handle, done))
  } finally {
    await file.close()
    sftp.end()
  }
}

interface Transfer {
  readonly sftp: SFTPWrapper
  readonly file: FileHandle
  readonly handle: Buffer
  readonly bytes: number
}

async function sendFrom(
  { sftp, file, handle, bytes }: Transfer,
  start: number,
  progress: (done: number) => void,
): Promise<void> {
  let next = start
  let done = start
  progress(done)
  const work = async (): Promise<void> => {
    while (next < bytes) {
      const at = next
      const length = Math.min(chunk, bytes - at)
      next += length
      const buffer = Buffer.allocUnsafe(length)
      await file.read(buffer, 0, length, at)
      await call<void>((end) => sftp.write(handle, buffer, 0, length, at, end))
      progress((done += length))
    }
  }
  await Promise.all(Array.from({ length: window }, work))
}

const openSftp = (client: Client): Promise<SFTPWrapper> =>
  call<SFTPWrapper>((done) => client.sftp(done)).catch((cause: unknown) => {
    if (cause instanceof HostError && cause.code === 'connection_lost') throw cause
    throw new HostError('step_failed', message('upload.noSftp'), {
      hint: message('upload.noSftpHint'),
      cause,
    })
  })

const sizeOf = (sftp: SFTPWrapper, file: string): Promise<number> =>
  call<{ size: number }>((done) => sftp.stat(file, done)).then(
    ({ size }) => size,
    (error: unknown) => {
      if (error instanceof HostError && error.code === 'connection_lost') throw error
      return 0
    },
  )

/** A callback as a promise. */
function call<T>(begin: (done: (error: Error | null | undefined, value: T) => void) => unknown): Promise<T> {
  return new Promise((resolve, reject) => {
    begin((error, value) => (error ? reject(explained(error)) : resolve(value)))
  })
}

/** SFTP has a single status code for all disk errors. */
function explained(error: Error & { code?: unknown }): HostError {
  if (/no response|not connected|channel|closed/i.test(error.message))
    return new HostError('connection_lost', message('ssh.lost'), { cause: error })
  return new HostError(
    'disk_full',
    message('upload.cannotWrite', { path: '/var/tmp', output: error.message }),
    {
      command: 'df -h /var/tmp',
      cause: error,
    },
  )
}
