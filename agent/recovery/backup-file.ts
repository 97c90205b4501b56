import { createCipheriv, createDecipheriv, createHash, hkdfSync, randomBytes } from 'node:crypto'
import { createReadStream } from 'node:fs'
import type { Readable } from 'node:stream'
import { z } from 'zod'
import { parseJson } from '../../contract/grammar/json.ts'
import { failedWith, ProblemError } from '../../contract/index.ts'

/** The key derivation parameters. They are stored in the backup, so that later versions can raise the cost. */
export const Kdf = z.strictObject({
  name: z.literal('argon2id'),
  salt: z.string().regex(/^[A-Za-z0-9_-]{16,100}$/),
  memory: z
    .int()
    .min(8192)
    .max(1 << 20),
  passes: z.int().min(1).max(16),
  parallelism: z.int().min(1).max(16),
})
export type Kdf = z.infer<typeof Kdf>

/** The part of a backup that can be read without the passphrase. */
export const BackupHeader = z.object({
  format: z.literal(1),
  cluster: z.object({ id: z.string().min(1), name: z.string().min(1) }),
  /** The log index at which the backup was taken. */
  index: z.int().min(1),
  taken_at: z.string(),
  agent: z.string(),
  kdf: Kdf,
  /** Gives each file its own key, even if the same passphrase key is reused. */
  nonce: z.string().regex(/^[A-Za-z0-9_-]{22}$/),
})
export type BackupHeader = z.infer<typeof BackupHeader>

// Layout: magic, [length u32][header JSON], frames [length u32][AES-256-GCM text and tag], [0 u32], SHA-256 of all before.
const magic = Buffer.from('submarine-backup\n')
const frameBytes = 256 << 10
const mostFrame = frameBytes + 16
const mostHeader = 16 << 10
const digestBytes = 32
const tag = { authTagLength: 16 } as const

/** The nonce is the frame's index, so frames cannot be reordered, repeated or skipped. Each authenticates the header. */
function frameNonce(at: number): Buffer {
  const nonce = Buffer.alloc(12)
  nonce.writeBigUInt64BE(BigInt(at), 4)
  return nonce
}

const fileKey = (key: Uint8Array, nonce: string) =>
  Buffer.from(hkdfSync('sha256', key, Buffer.from(nonce, 'base64url'), 'submarine backup frames', 32))
const u32 = (value: number) => {
  const out = Buffer.alloc(4)
  out.writeUInt32LE(value)
  return out
}
const sha256 = (data: Uint8Array) => createHash('sha256').update(data).digest()

export const newNonce = (): string => randomBytes(16).toString('base64url')

/** Yields a backup file: `content`, encrypted with a key derived from the passphrase key. */
export async function* writeBackup(
  header: BackupHeader,
  key: Uint8Array,
  content: AsyncIterable<Uint8Array>,
): AsyncGenerator<Buffer> {
  const digest = createHash('sha256')
  const out = (bytes: Buffer) => {
    digest.update(bytes)
    return bytes
  }
  const head = Buffer.from(JSON.stringify(header))
  yield out(Buffer.concat([magic, u32(head.length), head]))
  const own = fileKey(key, header.nonce)
  const bound = sha256(head)
  let at = 0
  for await (const chunk of chunksOf(content)) {
    const cipher = createCipheriv('aes-256-gcm', own, frameNonce(at++), tag).setAAD(bound)
    const sealed = Buffer.concat([cipher.update(chunk), cipher.final(), cipher.getAuthTag()])
    yield out(Buffer.concat([u32(sealed.length), sealed]))
  }
  yield out(u32(0))
  yield digest.digest()
}

async function* chunksOf(content: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let parts: Uint8Array[] = []
  let size = 0
  for await (const part of content) {
    for (let from = 0; from < part.length;) {
      const taken = part.subarray(from, from + frameBytes - size)
      parts.push(taken)
      size += taken.length
      from += taken.length
      if (size < frameBytes) continue
      yield Buffer.concat(parts)
      parts = []
      size = 0
    }
  }
  if (size) yield Buffer.concat(parts)
}

/** A backup file that can be read several times. `path` names it in messages. */
export interface BackupInput {
  readonly path: string
  readonly open: () => Readable
}

/** A backup file whose checksum has been verified. */
export interface CheckedBackup extends BackupInput {
  readonly header: BackupHeader
  readonly bytes: number
  readonly sha256: string
}

/**
 * Verifies a backup's checksum. Throws ProblemError if the file is not a backup, or is truncated, corrupt or too new.
 */
export async function checkBackup(file: string | BackupInput): Promise<CheckedBackup> {
  const input =
    typeof file === 'string'
      ? { path: file, open: () => createReadStream(file, { highWaterMark: 1 << 18 }) }
      : file
  const { path } = input
  using reader = new FileReader(input)
  const { header } = await readHead(reader)
  for (;;) {
    const length = (await reader.take(4)).readUInt32LE(0)
    if (length === 0) break
    if (length > mostFrame) throw damaged(path)
    await reader.take(length)
  }
  const digest = reader.digest()
  if (!(await reader.take(digestBytes)).equals(digest)) throw damaged(path)
  if (!(await reader.ended())) throw damaged(path)
  return { ...input, header, bytes: reader.bytes, sha256: digest.toString('hex') }
}

/** Yields the decrypted content of a verified backup. Throws ProblemError `bad_credentials` if the key is wrong. */
export async function* readBackup(backup: CheckedBackup, key: Uint8Array): AsyncGenerator<Buffer> {
  const { path } = backup
  using reader = new FileReader(backup)
  const { head } = await readHead(reader)
  const own = fileKey(key, backup.header.nonce)
  const bound = sha256(head)
  for (let at = 0; ; at++) {
    const length = (await reader.take(4)).readUInt32LE(0)
    if (length === 0) return
    if (length > mostFrame) throw damaged(path)
    const sealed = await reader.take(length)
    const cipher = createDecipheriv('aes-256-gcm', own, frameNonce(at), tag).setAAD(bound)
    cipher.setAuthTag(sealed.subarray(-16))
    const text = cipher.update(sealed.subarray(0, -16))
    try {
      cipher.final()
    } catch (cause) {
      // The checksum was valid, so the cause is not corruption.
      throw wrongPassphrase(path, cause)
    }
    yield text
  }
}

async function readHead(reader: FileReader): Promise<{ header: BackupHeader; head: Buffer }> {
  const { path } = reader
  const start = await reader.take(magic.length).catch((error: unknown) => {
    throw failedWith(error, 'invalid_request') ? noBackup(path) : error
  })
  if (!start.equals(magic)) throw noBackup(path)
  const length = (await reader.take(4)).readUInt32LE(0)
  if (length > mostHeader) throw damaged(path)
  const head = await reader.take(length)
  const value = parseJson(head.toString())
  if (value === undefined) throw damaged(path)
  const format = z.object({ format: z.int() }).safeParse(value).data?.format
  if (format !== undefined && format > 1)
    throw new ProblemError(
      'unsupported',
      `Backup ${path} has format ${format}, but this version supports only format 1.`,
      {
        hint: 'Use the version that created the backup, or a newer one.',
      },
    )
  const header = BackupHeader.safeParse(value)
  if (!header.success) throw damaged(path)
  return { header: header.data, head }
}

const noBackup = (path: string) =>
  new ProblemError('invalid_request', `${path} is not a cluster backup.`, {
    hint: 'Use a file created by `submarine cluster backup FILE`.',
  })
const damaged = (path: string) =>
  new ProblemError('invalid_request', `Backup ${path} is corrupt (checksum mismatch).`, {
    hint: 'Use another copy of this backup, or an older backup.',
  })
const cutOff = (path: string) =>
  new ProblemError('invalid_request', `Backup ${path} is truncated.`, {
    hint: 'Use another copy of this backup, or an older backup.',
  })
const wrongPassphrase = (path: string, cause: unknown) =>
  new ProblemError('bad_credentials', `Wrong passphrase for backup ${path}.`, {
    hint: 'Enter the passphrase that the backup was created with. It cannot be decrypted without it.',
    cause,
  })

/** Reads a file sequentially, and hashes the bytes that it returns. */
class FileReader {
  readonly path: string
  readonly #chunks: AsyncIterator<Buffer>
  readonly #close: () => void
  readonly #hash = createHash('sha256')
  #rest: Buffer = Buffer.alloc(0)
  bytes = 0

  constructor({ path, open }: BackupInput) {
    const stream = open()
    this.path = path
    this.#chunks = stream[Symbol.asyncIterator]() as AsyncIterator<Buffer>
    this.#close = () => stream.destroy()
  }

  async take(size: number): Promise<Buffer> {
    const parts = [this.#rest]
    let have = this.#rest.length
    while (have < size) {
      const next = await this.#next()
      if (!next) throw cutOff(this.path)
      parts.push(next)
      have += next.length
    }
    const all = parts.length === 1 ? this.#rest : Buffer.concat(parts)
    this.#rest = all.subarray(size)
    const taken = all.subarray(0, size)
    this.#hash.update(taken)
    this.bytes += size
    return taken
  }

  /** Returns the digest of the bytes read so far. */
  digest(): Buffer {
    return this.#hash.copy().digest()
  }

  async ended(): Promise<boolean> {
    return this.#rest.length === 0 && !(await this.#next())
  }

  [Symbol.dispose](): void {
    this.#close()
  }

  async #next(): Promise<Buffer | undefined> {
    try {
      const next = await this.#chunks.next()
      return next.done ? undefined : next.value
    } catch (cause) {
      throw new ProblemError('not_found', `Cannot read ${this.path}: ${messageOf(cause)}.`, {
        hint: 'Check the path and the file permissions.',
        cause,
      })
    }
  }
}

function messageOf(cause: unknown): string {
  const known: Record<string, string> = { ENOENT: 'no such file', EISDIR: 'it is a directory' }
  const code = cause instanceof Error && 'code' in cause ? String(cause.code) : ''
  return known[code] ?? (cause instanceof Error ? cause.message : String(cause))
}
