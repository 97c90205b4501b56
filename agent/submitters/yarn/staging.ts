// Our files in HDFS, in the private directory ~/.submarine/OWNER:
//   node-DIGEST                 the Node.js binary that runs the helper
//   jobs/JOB/roles.json         the name and size of each role
//   jobs/JOB/COMPONENT.tar      the helper, and the tokens of one role
import { createHash, randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { Readable } from 'node:stream'
import { tarArchive } from '../../../contract/trees/tar-writer.ts'
import { entriesOf, readJson, type WebHdfs } from '../../external-storage/webhdfs.ts'
import { ignoreMissing } from './hadoop.ts'

export class Staging {
  readonly #hdfs: WebHdfs
  readonly #owner: string
  #home: string | undefined
  #nodeDigest: string | undefined

  constructor(hdfs: WebHdfs, owner: string) {
    this.#hdfs = hdfs
    this.#owner = owner
  }

  async jobs(): Promise<string[]> {
    const entries = await Array.fromAsync(entriesOf(this.#hdfs, await this.#key('jobs'))).catch(ignoreMissing)
    return entries?.map(({ pathSuffix }) => pathSuffix) ?? []
  }

  async mkdir(name = ''): Promise<void> {
    await this.#hdfs.call('PUT', await this.#key(name), { op: 'MKDIRS', permission: '700' })
  }

  /** Uploads a job's file, and returns its absolute path. */
  write(job: string, name: string, content: Buffer | string): Promise<string> {
    return this.#upload(job, `jobs/${job}/${name}`, () => Readable.from(content))
  }

  /** Uploads our own Node.js, and returns its absolute path. */
  async writeNode(job: string): Promise<string> {
    if (!this.#nodeDigest) {
      const digest = createHash('sha256')
      for await (const part of createReadStream(process.execPath)) digest.update(part as Buffer)
      this.#nodeDigest = digest.digest('hex')
    }
    return this.#upload(job, `node-${this.#nodeDigest}`, () => createReadStream(process.execPath))
  }

  /** Returns undefined if the file does not exist. */
  async readJson(job: string, name: string): Promise<unknown> {
    return this.#hdfs
      .transfer(await this.#key(`jobs/${job}/${name}`), { op: 'OPEN' })
      .then(readJson, ignoreMissing)
  }

  async delete(job: string): Promise<void> {
    await this.#hdfs.call('DELETE', await this.#key(`jobs/${job}`), { op: 'DELETE', recursive: 'true' })
  }

  /** Never replaces a file, because YARN refuses to start a container whose files have changed. */
  async #upload(job: string, name: string, open: () => Readable): Promise<string> {
    const key = await this.#key(name)
    if (await this.#hdfs.status(key).catch(ignoreMissing)) return `/${key}`
    // If the upload fails or another one wins, this file is deleted with the job.
    const partial = await this.#key(`jobs/${job}/${randomUUID()}.partial`)
    await readJson(await this.#hdfs.transfer(partial, { op: 'CREATE', permission: '600' }, open()))
    await this.#hdfs.call('PUT', partial, { op: 'RENAME', destination: `/${key}` })
    return `/${key}`
  }

  async #key(name: string): Promise<string> {
    this.#home ??= ((await this.#hdfs.call('GET', '', { op: 'GETHOMEDIRECTORY' })) as { Path: string }).Path
    return `${this.#home.slice(1)}/.submarine/${this.#owner}/${name}`
  }
}

/** Returns a tar archive of private text files. */
export function archive(files: Record<string, string | Buffer>): Buffer {
  const common = { type: 'File', mode: 0o600, mtime: new Date() } as const
  return tarArchive(
    Object.entries(files).map(([path, text]) => ({ ...common, path, content: Buffer.from(text) })),
  )
}
