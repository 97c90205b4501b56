import { readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import type { GpuProcess } from '../../../../contract/index.ts'
import { identify } from '../proc.ts'
import type { RawProcess } from './reading.ts'

/** The containers and processes of this cluster's tasks on the host. */
export interface Ours {
  /** Container id → task. */
  readonly containers: ReadonlyMap<string, string>
  /** First process of a task that runs without a container → task. */
  readonly leaders: ReadonlyMap<number, string>
}

export interface OwnersOptions {
  /** Called only when an unknown process appears. Throws if an engine does not respond. */
  readonly ours: () => Promise<Ours>
  /** An external compute process with at least this many bytes of GPU memory makes the GPU unavailable. */
  readonly threshold: number
  readonly proc?: string
  readonly passwd?: string
}

/** A process with less GPU memory than this is assumed to be an idle context or a display server. */
export const defaultThreshold = 300 * 1024 ** 2

interface Owner {
  readonly user: string | null
  readonly task: string | null
}

/** Finds the user and the task of each GPU process. */
export class ProcessOwners {
  readonly #options: OwnersOptions
  /** Keyed by PID and start time, so that a reused PID is looked up again. */
  #known = new Map<string, Owner>()

  constructor(options: OwnersOptions) {
    this.#options = options
  }

  /** The processes of each device, in the order given. */
  async of(devices: readonly (readonly RawProcess[])[]): Promise<GpuProcess[][]> {
    const known = new Map<string, Owner>()
    const owners = new Map<number, Owner>()
    let cached: Promise<Ours> | undefined
    const ours = () => (cached ??= this.#options.ours())
    for (const { pid } of devices.flat()) {
      if (owners.has(pid)) continue
      const key = `${pid}:${identify(pid)?.start ?? ''}`
      const before = this.#known.get(key)
      const { owner, sure } = before ? { owner: before, sure: true } : await this.#findOwner(pid, ours)
      owners.set(pid, owner)
      if (sure) known.set(key, owner)
    }
    this.#known = known
    return Promise.all(devices.map((list) => Promise.all(list.map((one) => this.#describe(one, owners)))))
  }

  async #describe(process: RawProcess, owners: ReadonlyMap<number, Owner>): Promise<GpuProcess> {
    const { user, task } = owners.get(process.pid) ?? { user: null, task: null }
    const { memory, kind } = process
    // Unknown memory usage counts as large, because a GPU that is in use must not be allocated.
    const large = memory === null || memory >= this.#options.threshold
    return {
      ...process,
      name: process.name || (await commandOf(this.#proc, process.pid)),
      user,
      task,
      blocking: task === null && kind === 'compute' && large,
    }
  }

  get #proc(): string {
    return this.#options.proc ?? '/proc'
  }

  /** Looks up the owner of a process. `sure` means that the result is final. */
  async #findOwner(pid: number, ours: () => Promise<Ours>): Promise<{ owner: Owner; sure: boolean }> {
    const user = await userOf(this.#proc, this.#options.passwd ?? '/etc/passwd', pid)
    try {
      return { owner: { user, task: await taskOf(this.#proc, pid, await ours()) }, sure: user !== null }
    } catch {
      // The process counts as external until the engine responds again.
      return { owner: { user, task: null }, sure: false }
    }
  }
}

async function commandOf(proc: string, pid: number): Promise<string> {
  const name = await readFile(path.join(proc, String(pid), 'comm'), 'utf8').catch(() => '')
  return name.trim() || 'unknown'
}

/** Returns the user name of a process, or its UID if the passwd file has no entry. Returns null if it has exited. */
async function userOf(proc: string, passwd: string, pid: number): Promise<string | null> {
  const uid = await stat(path.join(proc, String(pid))).then(
    (found) => found.uid,
    () => undefined,
  )
  if (uid === undefined) return null
  const lines = (await readFile(passwd, 'utf8').catch(() => '')).split('\n')
  const name = lines.map((line) => line.split(':')).find((fields) => Number(fields[2]) === uid)?.[0]
  return name ?? `uid ${uid}`
}

/** Returns the task of a process, from the container in its cgroup path, or from its session, group and ancestors. */
export async function taskOf(proc: string, pid: number, ours: Ours): Promise<string | null> {
  const cgroup = await readFile(path.join(proc, String(pid), 'cgroup'), 'utf8').catch(() => '')
  for (const [id] of cgroup.matchAll(/[0-9a-f]{64}/g)) {
    const task = ours.containers.get(id)
    if (task !== undefined) return task
  }
  if (!ours.leaders.size) return null
  for (let at = pid, steps = 0; at > 1 && steps < 64; steps++) {
    const relations = await relationsOf(proc, at)
    if (!relations) return null
    for (const one of [at, relations.group, relations.session]) {
      const task = ours.leaders.get(one)
      if (task !== undefined) return task
    }
    at = relations.parent
  }
  return null
}

/** The command name may contain spaces and parentheses, so fields are counted from the last parenthesis. */
async function relationsOf(proc: string, pid: number) {
  const line = await readFile(path.join(proc, String(pid), 'stat'), 'latin1').catch(() => undefined)
  if (line === undefined) return undefined
  const [, parent, group, session] = line.slice(line.lastIndexOf(')') + 2).split(' ')
  return { parent: Number(parent), group: Number(group), session: Number(session) }
}
