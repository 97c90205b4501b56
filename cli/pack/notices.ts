import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'
import type { Listing } from './listing.ts'

/** An ignored directory of at least this many bytes is named, because it may be data that the run needs. */
const large = 1024 ** 2
const mostNamed = 5

/** Says what an upload leaves out. A dry run also lists every file, on stdout unless that carries JSON or YAML. */
export function showListing(
  terminal: Terminal,
  listing: Listing,
  { dryRun, output }: { dryRun?: boolean; output: string },
): void {
  if (dryRun) (output === 'table' ? terminal.out : terminal.err)(uploadPreview(listing))
  terminal.err(exclusionNotices(listing))
}

/** One line for each kind of file that an upload leaves out. */
function exclusionNotices({ skipped, keys, credentials, ignored }: Listing): string {
  const big = [...ignored]
    .filter(([, { bytes, isSample }]) => isSample || bytes >= large)
    .toSorted(([, a], [, b]) => b.bytes - a.bytes)
  const sized = big.map(
    ([name, { bytes, isSample }]) => `${name} (${isSample ? 'over ' : ''}${formatBytes(bytes)})`,
  )
  return [
    notice('private keys and logins', keys, 'Use `submarine secret set` for keys that the run needs.'),
    notice('may hold credentials', credentials, 'Pass values with --secret or --env.'),
    notice(
      'ignored',
      sized,
      `To upload it, add a line such as "!${plain(big[0]?.[0] ?? '')}" to .submarineignore.`,
    ),
    notice('special files', skipped, ''),
  ].join('')
}

function notice(why: string, names: readonly string[], advice: string): string {
  if (!names.length) return ''
  const more = names.length > mostNamed ? ` and ${names.length - mostNamed} more` : ''
  return `${`Not uploaded (${why}): ${plain(names.slice(0, mostNamed).join(', '))}${more}. ${advice}`.trim()}\n`
}

function uploadPreview({ sizes, bytes }: Listing): string {
  const lines = [...sizes].map(([at, size]) => `  ${formatBytes(size).padStart(10)}  ${plain(at)}\n`)
  return `Would upload ${counted(sizes.size, 'file')}, ${formatBytes(bytes)}:\n${lines.join('')}`
}
