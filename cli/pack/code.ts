import path from 'node:path'
import type { Connection } from '../connection/open.ts'
import type { Terminal } from '../terminal.ts'
import { listDirectory } from './listing.ts'
import { showListing } from './notices.ts'
import { uploadDirectory } from './upload.ts'

/** Uploads the directory of a `--code` option, and returns the spec field `code`. */
export async function uploadCode(
  terminal: Terminal,
  connection: Connection,
  directory: string,
  options: { output: string; forceUpload?: boolean },
) {
  const listing = await listDirectory(terminal, path.resolve(terminal.cwd, directory), options.forceUpload)
  showListing(terminal, listing, options)
  return uploadDirectory(terminal, connection, listing)
}
