import { ProblemError } from '../../../contract/api/problem.ts'
import type { TreeEntry } from '../../../contract/trees/entry.ts'
import { encodeName } from '../../../contract/trees/path.ts'
import { crc32 } from '../../api/crc32.ts'
import { t } from '../../messages/new-experiment.ts'
import type { UploadTools } from '../../state/uploads.svelte.ts'
import type { PickedEntry } from './folder.ts'

type BrowserEntry = TreeEntry & { readonly file: Blob }

/** Uploads picked files as a tree and returns its digest. Browsers do not report modes or symlinks. */
export async function uploadCode(
  picked: readonly PickedEntry[],
  { clientFor, report, reportWait }: UploadTools,
  directories: readonly string[] = [],
): Promise<string> {
  // WebCrypto cannot hash a file in pieces, and exists only on HTTPS and loopback pages.
  const [{ sha256 }, { bytesToHex }, { uploadTree }] = await Promise.all([
    import('@noble/hashes/sha2.js'),
    import('@noble/hashes/utils.js'),
    import('../../../contract/trees/upload.ts'),
  ])
  const tree = await uploadTree<BrowserEntry>({
    client: clientFor(() => undefined),
    entries: picked
      .map(({ path, file, modified }): BrowserEntry => ({
        path: encodeName(path),
        type: 'file',
        // As in `docker build` on Windows, every file is executable, so that scripts can run.
        mode: 0o755,
        mtime_us: Math.floor(modified * 1000),
        bytes: file.size,
        file,
      }))
      .concat(directoryEntries(directories, picked)),
    createHash: () => {
      const hash = sha256.create()
      return { update: (bytes) => hash.update(bytes), digest: () => bytesToHex(hash.digest()) }
    },
    read: readPieces,
    open: async (entry) => ({ read: (start, end) => readRange(entry, start, end) }),
    crc32,
    bodyOf: (part) => new Blob([part]),
    sendBlob: ({ sha256: digest, pieces }, onSent) =>
      clientFor(onSent).raw('blobs.create', { query: { sha256: digest } }, new Blob(pieces)),
    onProgress: (bytes, total, stage) =>
      stage === 'sending' ? report(bytes) : reportWait({ stage, bytes, total }),
  })
  return tree.sha256
}

/** Browsers report no time for a directory. That of the newest file gives unchanged code the same digest. */
function directoryEntries(paths: readonly string[], files: readonly PickedEntry[]): BrowserEntry[] {
  const mtime_us = Math.floor(files.reduce((newest, { modified }) => Math.max(newest, modified), 0) * 1000)
  const fields = { type: 'directory', mode: 0o755, mtime_us, bytes: 0, file: new Blob([]) } as const
  return paths.map((path) => ({ path: encodeName(path), ...fields }))
}

async function* readPieces(entry: BrowserEntry, pieceBytes: number) {
  for (let at = 0; at < entry.file.size; at += pieceBytes) yield readRange(entry, at, at + pieceBytes)
}

async function readRange({ path, file }: BrowserEntry, start: number, end: number) {
  // Browsers refuse to read a file that has changed since it was picked.
  const piece = await file
    .slice(start, end)
    .arrayBuffer()
    .catch((cause: unknown) => {
      throw new ProblemError('conflict', t.fileChanged(path), { hint: t.fileChangedHint, cause })
    })
  return new Uint8Array(piece)
}
