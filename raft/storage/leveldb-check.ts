import { readFile, readdir, stat } from 'node:fs/promises'
import path from 'node:path'
import { readLogFile } from './level-log-file.ts'
import { readManifest, type LiveFiles } from './level-manifest.ts'
import { tableDamage } from './level-table.ts'

/**
 * Checks the files of a closed LevelDB database, and returns a description of the damage, if there is any. LevelDB
 * does not report damage through this binding: it drops the rest of a 32 KiB block after a damaged log or manifest
 * record, returns wrong values from a damaged table, and opens an older or empty database if a log or CURRENT is
 * lost. Only uncompressed tables can be checked.
 */
export async function findLevelDamage(dir: string, o: { tables: boolean }): Promise<string | undefined> {
  const names = await readdir(dir)
  const current = names.includes('CURRENT') ? await readFile(path.join(dir, 'CURRENT'), 'utf8') : undefined
  if (current === undefined) return `${dir}: the file CURRENT is lost, and with it the database`
  const manifest = current.trim()
  if (!/^MANIFEST-\d+$/.test(manifest) || !names.includes(manifest))
    return `${dir}: the file CURRENT is damaged`
  const live = await readLive(path.join(dir, manifest))
  if (typeof live === 'string') return live
  const logs = names.filter((name) => name.endsWith('.log'))
  if (live.log !== undefined && !logs.some((name) => numberOf(name) === live.log))
    return `${dir}: the write-ahead log ${live.log} is lost`
  for (const name of logs) {
    const file = path.join(dir, name)
    const { damage } = readLogFile(await readFile(file))
    if (damage !== undefined) return `${file} is damaged at byte ${damage}`
  }
  const tables = new Map(names.filter((n) => /\.(ldb|sst)$/.test(n)).map((n) => [numberOf(n), n]))
  for (const [number, size] of live.tables) {
    const name = tables.get(number)
    if (name === undefined) return `${dir}: the table ${number} is lost`
    const file = path.join(dir, name)
    const damage = await tableFileDamage(file, size, o.tables)
    if (damage !== undefined) return `${file} is damaged: ${damage}`
  }
  return undefined
}

async function readLive(file: string): Promise<LiveFiles | string> {
  const { records, damage } = readLogFile(await readFile(file))
  if (damage !== undefined) return `${file} is damaged at byte ${damage}`
  try {
    return readManifest(records)
  } catch {
    return `${file} cannot be understood`
  }
}

async function tableFileDamage(file: string, size: number, blocks: boolean): Promise<string | undefined> {
  if (!blocks) return (await stat(file)).size === size ? undefined : 'it is cut off'
  const table = await readFile(file)
  return table.length === size ? tableDamage(table) : 'it is cut off'
}

const numberOf = (name: string): number => parseInt(name, 10)
