// This directory also runs in the download sandbox, so it imports only packages and single files of contract/.
import { PassThrough } from 'node:stream'
import { ProblemError } from '../../contract/api/problem.ts'
import { isInside } from '../../contract/grammar/text.ts'
import type { Driver } from './driver.ts'
import type { Connection, Remote } from './remote.ts'

/** Creates the client of a storage, without connecting yet. Throws `invalid_request` for a database. */
export async function openRemote(connection: Connection): Promise<Remote> {
  const driver = await openDriver(connection)
  const checked = (key: string) => {
    if (key === '' || (isInside(key) && !key.includes('\0'))) return key
    throw new ProblemError(
      'source_failed',
      `Path ${JSON.stringify(key.slice(0, 200))} on storage ${connection.id} is not supported.`,
      { hint: 'Use paths without ".", "..", "//" or backslashes.' },
    )
  }
  const explain = (error: unknown, key: string) =>
    error instanceof ProblemError ? error : driver.explain(error, key)
  const explained = async <T>(key: string, work: (key: string) => Promise<T>) => {
    try {
      return await work(checked(key))
    } catch (error) {
      throw explain(error, key)
    }
  }
  return {
    check: () => explained('', () => driver.check()),
    async *list(key) {
      try {
        // Callers use the keys as paths, and the server chooses them.
        for await (const file of driver.list(checked(key))) yield { ...file, key: checked(file.key) }
      } catch (error) {
        throw explain(error, key)
      }
    },
    async *children(key) {
      try {
        yield* driver.children(checked(key))
      } catch (error) {
        throw explain(error, key)
      }
    },
    async read(key, range) {
      const { bytes, body: source } = await explained(key, () => driver.read(key, range))
      const body = new PassThrough().once('close', () => source.destroy())
      source.on('error', (error) => body.destroy(explain(error, key))).pipe(body)
      return { bytes, body }
    },
    async write(key, body) {
      // The body can fail before the driver reads it. The driver then sees the error when it does.
      body.on('error', () => undefined)
      await explained(key, () => driver.write(key, body)).finally(() => body.destroy())
    },
    delete: (key) => explained(key, () => driver.delete(key)),
  }
}

/** The vendors' libraries take 200 ms and 30 MB each, so they are loaded on first use. */
async function openDriver(connection: Connection): Promise<Driver> {
  switch (connection.type) {
    case 's3':
      return (await import('./s3.ts')).openS3(connection)
    case 'azure':
      return (await import('./azure.ts')).openAzure(connection)
    case 'hdfs':
      return (await import('./webhdfs.ts')).openWebHdfs(connection)
    case 'nfs':
      return (await import('./nfs.ts')).openNfs(connection)
    case 'postgres':
      throw new ProblemError('invalid_request', `Storage ${connection.id} is a database and has no files.`, {
        hint: 'Use an S3, HDFS, Azure or NFS storage.',
      })
  }
}
