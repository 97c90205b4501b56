import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { z } from 'zod'
import { JoinedCluster } from '../../bridge/hosts.ts'

/** An unfinished installation, saved for the next start. It contains no passwords; they are asked for again. */
const PendingInstall = z.strictObject({
  mode: z.enum(['create', 'join']),
  clusterName: z.string(),
  /** The host that creates the cluster. */
  founder: z.string().optional(),
  logins: z
    .array(
      z.strictObject({
        target: z.string(),
        identity: z.string().optional(),
        cluster: JoinedCluster.nullable().optional(),
        tieBreaker: z.boolean().optional(),
        storeDir: z.string().optional(),
        ignored: z.array(z.string()).optional(),
      }),
    )
    .min(1),
})
export type PendingInstall = z.infer<typeof PendingInstall>

export interface Unfinished {
  read(): PendingInstall | undefined
  write(pending: PendingInstall | undefined): void
}

export const unfinishedIn = (file: string): Unfinished => ({
  read: () => {
    try {
      return PendingInstall.safeParse(JSON.parse(readFileSync(file, 'utf8'))).data
    } catch {
      return undefined
    }
  },
  write: (pending) => {
    if (!pending) return rmSync(file, { force: true })
    mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 })
    writeFileSync(`${file}.new`, JSON.stringify(pending), { mode: 0o600 })
    renameSync(`${file}.new`, file)
  },
})
