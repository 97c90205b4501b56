import { lstatSync, opendirSync } from 'node:fs'
import path from 'node:path'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { ignoredData } from '../../contract/workload/ignored-data.ts'
import { plain } from '../output/table.ts'
import type { Listing } from './listing.ts'

const maxNamed = 4
/** A data set may have millions of files, so only this many entries of each name are looked at. */
const maxSampled = 1000
const minShownBytes = 1024 ** 2

/** Returns one line about the ignored files that a run may need, or "" if there are none. */
export function ignoredNotice({ root, ignored }: Pick<Listing, 'root' | 'ignored'>): string {
  const groups = ignoredData(ignored)
  const named: { text: string; rule: string }[] = []
  let examined = 0
  for (const { name, rule, paths } of groups) {
    if (named.length === maxNamed) break
    examined++
    const { files, bytes, isSample } = measure(root, paths)
    const size = bytes >= minShownBytes ? ` (${isSample ? 'over ' : ''}${formatBytes(bytes)})` : ''
    if (files || isSample) named.push({ text: name + size, rule })
  }
  const [first] = named
  if (!first) return ''
  const more = examined < groups.length ? ` and ${groups.length - examined} more` : ''
  const names = named.map(({ text }) => text).join(', ') + more
  return `${plain(`Not uploaded (ignored): ${names}. If needed, add a line such as "${first.rule}" to .submarineignore.`)}\n`
}

/** `isSample` means that there is more than was counted. */
function measure(root: string, paths: readonly string[]) {
  const queue = paths.slice(0, maxSampled).map((one) => path.resolve(root, one))
  const sum = { files: 0, bytes: 0 }
  for (const file of queue)
    try {
      const stats = lstatSync(file)
      if (stats.isDirectory()) queue.push(...firstEntries(file, maxSampled - queue.length))
      else {
        sum.files++
        sum.bytes += stats.size
      }
    } catch {
      // An unreadable path is left out all the same.
      sum.files++
    }
  return { ...sum, isSample: queue.length >= maxSampled }
}

/** Unlike `readdirSync`, this does not read all of a huge directory. */
function firstEntries(location: string, max: number): string[] {
  const found: string[] = []
  const directory = opendirSync(location)
  try {
    for (let one = directory.readSync(); one && found.length < max; one = directory.readSync())
      if (!/^(\.git(keep|ignore)|\.DS_Store|__pycache__)$/.test(one.name))
        found.push(path.join(location, one.name))
  } finally {
    directory.closeSync()
  }
  return found
}
