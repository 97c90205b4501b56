// Only the path walker may import this file, because it changes the UID of the whole process.

export const agentUid = process.geteuid?.() ?? 0

export interface Identity {
  readonly uid: number
  /** The default is the UID, as in a task. */
  readonly gid?: number
  readonly groups?: readonly number[]
}

/** Runs `work` with a user's permissions. Without a user, or if the agent is not root, it uses the agent's. */
export function asUser<T>(user: Identity | undefined, work: () => T): T {
  if (!user || agentUid !== 0) return work()
  process.setgroups?.([...(user.groups ?? [])])
  process.setegid?.(user.gid ?? user.uid)
  process.seteuid?.(user.uid)
  try {
    return work()
  } finally {
    process.seteuid?.(0)
    process.setegid?.(0)
    process.setgroups?.([])
  }
}
