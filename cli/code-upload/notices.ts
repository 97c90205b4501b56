import path from 'node:path'
import { uploadsIn } from '../../contract/flows/document.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { parentOf } from '../../contract/trees/path.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'
import type { LocalEntry } from '../transfer/scan.ts'
import { ignoredNotice } from './ignored-notice.ts'
import type { Listing } from './listing.ts'

/** An upload of at least this many bytes or entries is explained, because it may include data by mistake. */
const largeUpload = { bytes: 512 * 1024 ** 2, entries: 50_000 }
const mostNamed = 5

/** Says what an upload leaves out. A dry run also lists every file, on stdout unless that carries JSON or YAML. */
export function showListing(
  terminal: Terminal,
  listing: Listing,
  { dryRun, output }: { dryRun?: boolean; output: string },
): void {
  if (dryRun) (output === 'table' ? terminal.out : terminal.err)(uploadPreview(listing.entries))
  terminal.err(exclusionNotices(listing) + linkNotice(listing.entries) + sizeNotice(listing.entries))
}

/** One line for each kind of file that an upload leaves out. */
function exclusionNotices(listing: Listing): string {
  const { special, keys, credentials, environments } = listing
  return [
    notice('private keys and logins', keys, 'Use `submarine secret set` for keys that the run needs.'),
    notice('may hold credentials', credentials, 'Pass values with --secret or --env.'),
    ignoredNotice(listing),
    notice(
      'virtual environment',
      environments,
      `If it is code, add "!${plain(environments[0] ?? '')}" to .submarineignore.`,
    ),
    notice('special files', special, ''),
  ].join('')
}

function notice(why: string, names: readonly string[], advice: string): string {
  return names.length ? `${`Not uploaded (${why}): ${firstOf(names)}. ${advice}`.trim()}\n` : ''
}

function firstOf(names: readonly string[]): string {
  const more = names.length > mostNamed ? ` and ${names.length - mostNamed} more` : ''
  return plain(names.slice(0, mostNamed).join(', ')) + more
}

/** Names the symlinks whose targets are not uploaded. */
function linkNotice(entries: readonly LocalEntry[]): string {
  const links = entries.filter(({ type }) => type === 'symlink')
  if (links.length === 0) return ''
  const types = new Map(entries.map((entry) => [entry.path, entry.type]))
  const viaLink = (at: string): boolean => at !== '' && (types.get(at) === 'symlink' || viaLink(parentOf(at)))
  const dangling = links.filter(({ path: at, target = '' }) => {
    const resolved = path.posix.join(parentOf(at), target, '.').replace(/\/$/, '')
    return target.startsWith('/') || !(resolved === '.' || types.has(resolved) || viaLink(resolved))
  })
  if (dangling.length === 0) return ''
  const names = firstOf(dangling.map(({ path: at, target }) => `${at} -> ${target}`))
  return `Symlinks are uploaded without their targets: ${names}. They work only if the task has the target, for example through --mount.\n`
}

/** Names the top-level files and directories that make an upload large. */
function sizeNotice(entries: readonly LocalEntry[]): string {
  const total = bytesOf(entries)
  const isHeavy = total >= largeUpload.bytes
  if (!isHeavy && entries.length < largeUpload.entries) return ''
  const largest = [...Map.groupBy(entries, (entry) => entry.path.replace(/\/.*/s, '/'))]
    .map(([name, group]) => ({ name, bytes: bytesOf(group), files: group.filter(isNotDirectory).length }))
    .toSorted((a, b) => (isHeavy ? b.bytes - a.bytes : b.files - a.files))
    .filter(({ bytes, files }, at) => at === 0 || (isHeavy ? bytes / total : files / entries.length) >= 0.05)
    .map(({ name, bytes, files }) => `${name} (${formatBytes(bytes)}${files > 1 ? `, ${files} files` : ''})`)
  return `Large upload (${formatBytes(total)}): ${firstOf(largest)}. List data and results in .submarineignore to leave them out.\n`
}

const bytesOf = (entries: readonly LocalEntry[]) => entries.reduce((sum, { bytes }) => sum + bytes, 0)
const isNotDirectory = ({ type }: LocalEntry) => type !== 'directory'

function uploadPreview(entries: readonly LocalEntry[]): string {
  const files = entries.filter(isNotDirectory)
  const lines = files.map(({ path: at, bytes }) => `  ${formatBytes(bytes).padStart(10)}  ${plain(at)}\n`)
  return `Would upload ${counted(files.length, 'file')}, ${formatBytes(bytesOf(files))}:\n${lines.join('')}`
}

/** Warns if an update has removed the uploaded code of a template or a schedule. */
export function warnOfRemovedCode(terminal: Terminal, before: unknown, after: unknown): void {
  if (uploadsIn(before).length && !uploadsIn(after).length)
    terminal.err(
      'warning: This update removed the uploaded code. To include code, run the command again with --code DIR.\n',
    )
}
