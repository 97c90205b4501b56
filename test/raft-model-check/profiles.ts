import type { Bounds } from './search.ts'

const calm: Omit<Bounds, 'states'> = {
  led: false,
  maxTerm: 3,
  maxMessages: 6,
  campaigners: [1, 2],
  slow: [],
  beats: 0,
  proposals: 0,
  crashes: 0,
  drops: 0,
  duplicates: 0,
  reads: 0,
}

/** The search profiles. Each targets situations in which safety depends on a single Raft rule. */
export const profiles: Readonly<Record<string, Omit<Bounds, 'states'>>> = {
  /** Two candidates, a voter with a slow disk, and one crash that can lose a vote. */
  elections: { ...calm, slow: [3], crashes: 1 },
  /** A leader that may crash during a write, on a network that drops and duplicates messages. */
  replication: {
    ...calm,
    led: true,
    campaigners: [1],
    slow: [1, 2],
    beats: 1,
    proposals: 2,
    crashes: 1,
    drops: 1,
    duplicates: 1,
  },
  /** A leader is replaced while it still proposes entries and serves reads, which creates conflicting logs. */
  succession: { ...calm, led: true, campaigners: [2], proposals: 1, reads: 1 },
  /** A leader change with slow disks and one crash, which may hit the new leader. */
  'crash in succession': { ...calm, led: true, slow: [1, 2], beats: 1, proposals: 1, crashes: 1 },
}
