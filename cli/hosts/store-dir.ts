import { isStorePath } from '../../contract/cluster/store-path.ts'
import { UsageError } from '../failure.ts'

/** Parses a store directory for an installation. Throws UsageError. */
export function readStoreDir(text: string): string {
  const path = text.replace(/\/+$/, '')
  if (isStorePath(path)) return path
  throw new UsageError(
    `Invalid store directory ${JSON.stringify(text)}.`,
    'Use an absolute path without spaces or special characters, such as /raid/submarine.',
  )
}
