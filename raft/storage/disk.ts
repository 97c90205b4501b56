/** One change of a key-value database. */
export type KvOp =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: string }

/** An ordered key-value database, with the LevelDB features that the log store needs. */
export interface KeyValue {
  /**
   * Writes the operations atomically. With `sync`, this batch and all earlier ones are durable when the promise
   * resolves. Without it, a crash may lose the batch.
   */
  batch(ops: readonly KvOp[], sync: boolean): Promise<void>
  get(key: string): Promise<Buffer | undefined>
  /** Keys of [from, to) with their values, in order. */
  range(from: string, to: string): AsyncIterable<readonly [string, Buffer]>
  close(): Promise<void>
}

/** A file that is open for appending. Its content and its name become durable only with `sync`. */
export interface FileWriter {
  /** Appends data. The caller may modify `data` after the promise resolves. */
  write(data: Uint8Array): Promise<void>
  sync(): Promise<void>
  close(): Promise<void>
}

/**
 * A directory of databases and files, addressed by relative names. `levelDisk` is the real implementation. A
 * simulation passes one that loses, tears and corrupts writes, and fills up.
 */
export interface Disk {
  /** The location, for use in messages. */
  readonly where: string
  /**
   * Opens a database. With `create`, it discards the remains of an interrupted creation. Otherwise, the database must
   * exist and is checked for damage. Throws StoreError `missing`, `locked` or `corrupt`. Its directory entries are
   * durable when the promise resolves.
   */
  openDatabase(name: string, o: { readonly create: boolean }): Promise<KeyValue>
  /** Whether there is a database or file of this name. */
  exists(name: string): Promise<boolean>
  /** Returns the size of a file in bytes, or undefined if it does not exist. */
  size(name: string): Promise<number | undefined>
  /** Returns the names in a directory, or an empty list if it does not exist. */
  list(folder: string): Promise<readonly string[]>
  /** Reads a file in chunks, starting at `offset`. */
  read(name: string, offset?: number): AsyncIterable<Uint8Array>
  /** Creates a file, or appends to it with `append`. Missing parent directories are created. */
  write(name: string, o?: { readonly append?: boolean }): Promise<FileWriter>
  /** Renames a file that has been synced, replacing `to`. The rename is durable when the promise resolves. */
  rename(from: string, to: string): Promise<void>
  /** Removes a file. It does nothing if the file does not exist. */
  remove(name: string): Promise<void>
}
