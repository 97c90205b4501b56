import path from 'node:path'
import type { Connection } from '../connection/open.ts'
import type { Terminal } from '../terminal.ts'
import { listDirectory, type Listing } from './listing.ts'
import { showListing } from './notices.ts'
import { uploadDirectory } from './upload.ts'

interface CodeOptions {
  output: string
  forceUpload?: boolean
  dryRun?: boolean
}

/** Lists the directory of a `--code` option, and prints what its upload leaves out. */
export async function listCodeOption(
  terminal: Terminal,
  directory: string,
  options: CodeOptions,
): Promise<Listing> {
  const listing = await listDirectory(terminal, path.resolve(terminal.cwd, directory), options.forceUpload)
  showListing(terminal, listing, options)
  return listing
}

/** Uploads the directory of a `--code` option, and returns the spec field `code`. */
export async function uploadCode(
  terminal: Terminal,
  connection: Connection,
  directory: string,
  options: CodeOptions,
) {
  return uploadDirectory(terminal, connection, await listCodeOption(terminal, directory, options))
}
