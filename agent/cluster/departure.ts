import { setTimeout as pause } from 'node:timers/promises'
import type { Logger } from 'pino'
import { type DataFolder, markRemoved } from '../store/data-directory/data-folder.ts'
import type { Roster } from './roster.ts'
import type { PeerWire } from '../peers/peers.ts'

/**
 * A removed member stays for a few election timeouts, so that others can learn of the removal from it if the leader fails
 * (raft/README.md, "Requirements for callers").
 */
const lingerMs = 3_000

export interface DepartureOptions {
  readonly folder: Pick<DataFolder, 'path' | 'identity'>
  readonly roster: Roster
  readonly peers: PeerWire
  readonly endTasks: () => Promise<void>
  readonly log: Logger
}

/** Resolves when this node has been removed from the cluster and its tasks have been stopped. */
export async function departure({ folder, roster, peers, endTasks, log }: DepartureOptions): Promise<void> {
  await new Promise<void>((resolve) => {
    roster.onGone((member) => member === folder.identity.member && resolve())
    peers.onRemoved(resolve)
  })
  // Write the marker first, so that the node cannot take part again after a crash.
  await markRemoved(folder)
  log.warn('this node was removed from the cluster; stopping its tasks')
  await Promise.all([endTasks(), pause(lingerMs)])
}
