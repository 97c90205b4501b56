// Uses the Blob endpoint, which also serves accounts with a hierarchical namespace (Data Lake Storage).
import type { Readable } from 'node:stream'
import {
  AnonymousCredential,
  BlobServiceClient,
  type RestError,
  StorageSharedKeyCredential,
} from '@azure/storage-blob'
import { guardedAgent } from './network.ts'
import { type Driver, explainRefusal, type Refusal, splitBucket } from './driver.ts'
import type { Connection } from './remote.ts'

/** Azure allows 50,000 blocks, so a file can have 390 GiB. */
const blockBytes = 8 * 1024 ** 2

export function openAzure(connection: Connection): Driver {
  const service = createClient(connection)
  const blob = (key: string) => {
    const [container, path] = splitBucket(key)
    return service.getContainerClient(container).getBlockBlobClient(path)
  }
  return {
    explain: (error, key) => explainRefusal(connection, key, error, refusalOf(error)),
    async check() {
      const [name] = connection.buckets ?? []
      const listing = name ? service.getContainerClient(name).listBlobsFlat() : service.listContainers()
      try {
        await listing.byPage({ maxPageSize: 1 }).next()
      } catch (error) {
        throw explainRefusal(connection, name ?? '', error, refusalOf(error))
      }
    },
    async *list(key) {
      const [container, path] = splitBucket(key)
      const file = path ? await blob(key).getProperties().catch(ignoreMissing) : undefined
      if (file && !isDirectory(file.metadata)) {
        yield { key, bytes: file.contentLength ?? 0, version: unquoted(file.etag) }
        return
      }
      const options = { includeMetadata: true, ...(path && { prefix: `${path}/` }) }
      for await (const item of service.getContainerClient(container).listBlobsFlat(options)) {
        if (isDirectory(item.metadata) || item.name.endsWith('/')) continue
        const { contentLength = 0, etag } = item.properties
        yield { key: `${container}/${item.name}`, bytes: contentLength, version: unquoted(etag) }
      }
    },
    async *children(key) {
      const [container, path] = splitBucket(key)
      const options = { includeMetadata: true, ...(path && { prefix: `${path}/` }) }
      for await (const item of service.getContainerClient(container).listBlobsByHierarchy('/', options)) {
        const name = item.name.slice(options.prefix?.length)
        if (item.kind === 'prefix') yield { name: name.slice(0, -1), type: 'directory', bytes: 0 }
        else if (name && !isDirectory(item.metadata))
          yield { name, type: 'file', bytes: item.properties.contentLength ?? 0 }
      }
    },
    async read(key, range) {
      const answer = await blob(key).download(range?.start, range && range.end - range.start + 1)
      const bytes = Number(answer.contentRange?.split('/')[1] ?? answer.contentLength)
      return { bytes, body: answer.readableStreamBody as Readable }
    },
    async write(key, body) {
      if (body.errored) throw body.errored
      await blob(key).uploadStream(body, blockBytes, 4)
    },
    async delete(key) {
      await blob(key).delete().catch(ignoreMissing)
    },
  }
}

function createClient({ url, ca, credentials }: Connection): BlobServiceClient {
  const endpoint = new URL(url)
  // Emulators such as Azurite have the account in the path.
  const account = endpoint.pathname.split('/')[1] || (endpoint.hostname.split('.')[0] ?? '')
  endpoint.hostname = endpoint.hostname.replace('.dfs.core.', '.blob.core.')
  endpoint.search = credentials.sas_token ?? ''
  const credential = credentials.account_key
    ? new StorageSharedKeyCredential(account, credentials.account_key)
    : new AnonymousCredential()
  const options = { agent: guardedAgent(url, ca), retryOptions: { maxTries: 2, retryDelayInMs: 200 } }
  return new BlobServiceClient(endpoint.href, credential, options)
}

// allow-term: the name of Azure's metadata field.
const isDirectory = (metadata?: Record<string, string>) => metadata?.['hdi_isfolder'] === 'true'

const unquoted = (etag = '') => etag.replaceAll('"', '')

function refusalOf(error: unknown): Refusal {
  const { statusCode, code, response } = error as Partial<RestError>
  return { status: statusCode, code: code ?? response?.headers.get('x-ms-error-code') }
}

function ignoreMissing(error: unknown): undefined {
  if (refusalOf(error).status !== 404) throw error
}
