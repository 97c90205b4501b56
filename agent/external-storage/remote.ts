import type { Readable } from 'node:stream'
import type { StorageCredentials, StorageSpec } from '../../contract/kinds/storage.ts'

/** Everything that is needed to reach a storage. Without credentials, requests are anonymous. */
export interface Connection extends StorageSpec {
  /** The storage's ID, for messages. */
  readonly id: string
  readonly credentials: StorageCredentials
  /** For NFS, which the agent uses with its own rights: symlinks are refused, and other users cannot read new files. */
  readonly isPrivate?: boolean
}

export interface RemoteFile {
  readonly key: string
  readonly bytes: number
  /** Changes when the content changes: an ETag, or a modification time. */
  readonly version: string
}

/**
 * The files of a storage. A key is `BUCKET/PATH` for S3, `CONTAINER/PATH` for Azure, and a path without its first "/"
 * for HDFS and NFS. Every method throws ProblemError, whose text never contains a credential: `not_found` for a missing
 * key or bucket, and `source_failed` otherwise.
 */
export interface Remote {
  /** Tests the connection and the credentials. */
  check(): Promise<void>
  /** Yields the file with this key, or else all files below it, in a stable order. Yields nothing if there are none. */
  list(key: string): AsyncIterable<RemoteFile>
  /** Yields what is directly inside a directory. Yields nothing for a file or a missing key. */
  children(key: string): AsyncIterable<{ name: string; type: 'file' | 'directory'; bytes: number }>
  /** `range` is inclusive, and `bytes` is the size of the whole file. */
  read(key: string, range?: { start: number; end: number }): Promise<{ bytes: number; body: Readable }>
  /** Creates or replaces a file. A failed write leaves no partial file under the key. */
  write(key: string, body: Readable): Promise<void>
  /** Deletes a file or an empty directory. A missing key is not an error. */
  delete(key: string): Promise<void>
}
