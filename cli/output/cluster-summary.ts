import type { ClusterSummary } from '../../contract/api/objects.ts'
import { partsOf, percentUsed } from '../../contract/cluster/disks.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { plain } from './table.ts'

const partNames = { stored: 'stored data', caches: 'caches', images: 'Docker images', other: 'other files' }
const ageOf = (at: string) =>
  `${counted(Math.max(0, Math.floor((Date.now() - Date.parse(at)) / 86_400_000)), 'day')} ago`

/** Returns the rows of the summary. `stored` is the size of the data on the fullest disk's node, if it is known. */
export function summaryRows(summary: ClusterSummary, stored: number | undefined): [string, string][] {
  const { nodes, gpus, pending, fullest_disk: disk, last_backup, last_download, release } = summary
  const parts = disk && stored !== undefined ? partsOf(disk, disk.has_store ? stored : 0) : []
  const contents = parts.map(([part, bytes]) => `${partNames[part]} ${formatBytes(bytes)}`).join(', ')
  const fullest =
    disk &&
    `${disk.node}:${disk.path}, ${percentUsed(disk)}% full, ${formatBytes(disk.free)} free${contents && ` (${contents})`}`
  return [
    ['nodes', `${nodes.ready} of ${nodes.total} ready`],
    ['gpus', `${gpus.used} of ${gpus.total} in use`],
    ['queue', `${pending} pending`],
    ['fullest disk', plain(fullest ?? 'unknown')],
    [
      'last backup',
      last_backup
        ? `${plain(last_backup)} (${ageOf(last_backup)})`
        : last_download
          ? `downloaded ${ageOf(last_download)}; none on a storage`
          : 'never',
    ],
    ['release', plain(`${release.version} of ${release.date} (${ageOf(release.date)})`)],
  ]
}

/** Returns the risks as sentences that say what to do. */
export const riskTexts = ({ risks }: ClusterSummary): string[] =>
  risks.map(
    ({ code, message }) =>
      `${message} See \`submarine ${!code.startsWith('disk') ? 'cluster backup --help' : 'storage disks'}\`.`,
  )
