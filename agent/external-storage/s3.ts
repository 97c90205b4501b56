import type { Readable } from 'node:stream'
import { paginateListObjectsV2, S3, type S3ServiceException } from '@aws-sdk/client-s3'
import { Upload } from '@aws-sdk/lib-storage'
import { guardedAgent } from './network.ts'
import { type Driver, explainRefusal, type Refusal, splitBucket } from './driver.ts'
import type { Connection } from './remote.ts'

/** S3 allows 10,000 parts, so a file can have 312 GiB. */
const partSize = 32 * 1024 ** 2

export function openS3(connection: Connection): Driver {
  const client = createClient(connection)
  const object = (key: string) => {
    const [Bucket, Key] = splitBucket(key)
    return { Bucket, Key }
  }
  return {
    explain: (error, key) => explainRefusal(connection, key, error, refusalOf(error)),
    async check() {
      const [Bucket] = connection.buckets ?? []
      try {
        await (Bucket ? client.listObjectsV2({ Bucket, MaxKeys: 1 }) : client.listBuckets({}))
      } catch (error) {
        // A key that is valid but limited to other buckets.
        if (connection.credentials.access_key && refusalOf(error).code === 'AccessDenied') return
        throw explainRefusal(connection, Bucket ?? '', error, refusalOf(error))
      }
    },
    async *list(key) {
      const { Bucket, Key } = object(key)
      // The answer to HEAD has no error code. The listing below gives the reason for a refusal.
      const file = Key ? await client.headObject({ Bucket, Key }).catch(ignore(403, 404)) : undefined
      // Some servers answer HEAD for a directory.
      if (file && !file.ContentType?.includes('directory')) {
        yield { key, bytes: file.ContentLength ?? 0, version: file.ETag ?? '' }
        return
      }
      for await (const page of paginateListObjectsV2({ client }, { Bucket, Prefix: Key && `${Key}/` }))
        for (const { Key: path = '/', Size = 0, ETag = '' } of page.Contents ?? [])
          if (!path.endsWith('/')) yield { key: `${Bucket}/${path}`, bytes: Size, version: ETag }
    },
    async *children(key) {
      const { Bucket, Key } = object(key)
      const Prefix = Key && `${Key}/`
      for await (const page of paginateListObjectsV2({ client }, { Bucket, Prefix, Delimiter: '/' })) {
        for (const one of page.CommonPrefixes ?? [])
          yield { name: one.Prefix?.slice(Prefix.length, -1) ?? '', type: 'directory', bytes: 0 }
        for (const { Key: path = '/', Size = 0 } of page.Contents ?? [])
          if (!path.endsWith('/')) yield { name: path.slice(Prefix.length), type: 'file', bytes: Size }
      }
    },
    async read(key, range) {
      const Range = range && `bytes=${range.start}-${range.end}`
      const { Body, ContentLength, ContentRange } = await client.getObject({ ...object(key), Range })
      return { bytes: Number(ContentRange?.split('/')[1] ?? ContentLength), body: Body as Readable }
    },
    async write(key, Body) {
      await new Upload({ client, params: { ...object(key), Body }, partSize, queueSize: 2 }).done()
    },
    async delete(key) {
      await client.deleteObject(object(key)).catch(ignore(404))
    },
  }
}

function createClient({ url, region = 'us-east-1', ca, credentials }: Connection): S3 {
  const { access_key = '', secret_key = '', session_token } = credentials
  const agent = guardedAgent(url, ca)
  return new S3({
    endpoint: url,
    region,
    forcePathStyle: true,
    // Always given, or the SDK would use the credentials of the environment or the cloud instance.
    credentials: {
      accessKeyId: access_key,
      secretAccessKey: secret_key,
      ...(session_token && { sessionToken: session_token }),
    },
    ...(!access_key && { signer: { sign: (request) => Promise.resolve(request) } }),
    defaultsMode: 'legacy',
    // Older MinIO and Ceph servers reject the newer checksums.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    maxAttempts: 2,
    requestHandler: { httpAgent: agent, httpsAgent: agent },
  })
}

function refusalOf(error: unknown): Refusal {
  const { $metadata, name } = error as Partial<S3ServiceException>
  return { status: $metadata?.httpStatusCode, code: name }
}

const ignore =
  (...statuses: number[]) =>
  (error: unknown) => {
    if (!statuses.includes(refusalOf(error).status ?? 0)) throw error
    return undefined
  }
