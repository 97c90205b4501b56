import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { readdir, readFile, realpath, rm, rmdir } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { isWithin, ProblemError } from '../../../contract/index.ts'
import { upgradeOf } from '../../state/nodes/upgrade.ts'
import { removeTree, whenAbsent } from '../disk.ts'
import { StateDb } from '../metadata/state-db.ts'
import { isWritable, releaseReserve } from '../space.ts'
import { checkRsync, type CopyOptions, copyStore } from './copy-store.ts'
import { type DataFolder, openFolder } from './data-folder.ts'
import { FolderInUse, lockFolder } from './lock.ts'
import { aliasesOf, readMounts } from './mount-table.ts'
import {
  createStore,
  isPresent,
  type Layout,
  markerFile,
  readLayout,
  resolveStore,
  type StoreLocation,
  storeParts,
  unsuitable,
  writeLayout,
} from './store-directory.ts'

export interface MoveOptions extends Pick<CopyOptions, 'signal' | 'onProgress'> {
  readonly data: string
  readonly to: string
  readonly onStep: (text: string) => void
}

const systemctl = (...args: string[]) => promisify(execFile)('systemctl', [...args, 'submarine.service'])
const bootId = async () => (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim()
const update = async (data: string, change: Partial<Layout>) =>
  writeLayout(data, { ...(await readLayout(data)), ...change })

/**
 * Moves a node's store directory. One atomic write switches the node to the complete copy, so the agent can run after an
 * interruption at any point, and another call continues the move. Throws ProblemError.
 */
export async function moveStore(options: MoveOptions): Promise<void> {
  if (!(await isWritable(options.data))) await releaseReserve(options.data)
  await runningAgent(options.data)
  const data = await realpath(options.data)
  const to = await resolveStore(options.to)
  const unlock = await lockFolder(path.join(data, 'move.lock')).catch((error: unknown) => {
    if (!(error instanceof FolderInUse)) throw error
    throw new ProblemError('busy', 'Another process is moving the store directory.', { hint: 'Wait for it.' })
  })
  try {
    const { store } = await readLayout(data)
    const from = store?.path ?? data
    await checkPresent(store)
    try {
      if (from !== to) await copyAndSwitch(from, { ...options, data, to })
    } finally {
      await startService(options)
    }
    await deleteCopy({ ...options, data })
  } finally {
    await unlock()
  }
}

async function copyAndSwitch(from: string, options: MoveOptions): Promise<void> {
  const { data, to, onStep, signal } = options
  await checkRsync()
  await checkNoTasks(from)
  const target = await prepareTarget(from, options)
  // Tasks that start from now on cannot see the target.
  await checkNoTasks(from)
  const lock = path.join(data, 'rsync.lock')
  if (await runningAgent(data)) {
    onStep(`Copying the stored files to ${to} while the agent runs`)
    await copyStore(from, to, { ...options, lock, isLive: true, verifies: false })
    await checkNoTasks(from)
    await stopService(options)
  }
  const folder = await openFolder(data)
  try {
    await checkNoTasks(from)
    await checkNoUpgrade(folder)
    const { store, boot } = await readLayout(data)
    onStep(`Copying the remaining files to ${to}`)
    // After a crash of the host, a copy can have its size and time without its content.
    await copyStore(from, to, { ...options, lock, isLive: false, verifies: boot !== (await bootId()) })
    for (const one of [store, target]) await checkPresent(one)
    signal.throwIfAborted()
    await update(data, { store: target, copy: store, boot: undefined })
  } finally {
    await folder.close()
  }
}

async function prepareTarget(from: string, options: MoveOptions): Promise<StoreLocation> {
  const { data, to } = options
  await checkApart(from, to)
  const { copy } = await readLayout(data)
  if (copy !== undefined && (copy?.path ?? data) === to && (await isPresent(copy))) return copy
  await deleteCopy(options)
  const target = await createStore(data, to)
  await update(data, { copy: target, boot: await bootId() })
  return target
}

/** Deleting the old copy must reach neither the new one nor a file system that is mounted inside. */
async function checkApart(from: string, to: string): Promise<void> {
  const mounts = await readMounts()
  for (const name of storeParts) {
    const part = await realpath(path.join(from, name)).catch(whenAbsent)
    if (!part) continue
    const counterpart = (await realpath(path.join(to, name)).catch(() => undefined)) ?? to
    if (aliasesOf(mounts, counterpart).some((alias) => isWithin(alias, part)) || isWithin(to, from))
      throw unsuitable(to, `it overlaps the present one, ${from}`, 'Choose a directory outside it.')
    const inner = mounts.find(({ point }) => point !== part && isWithin(point, part))
    if (inner)
      throw new ProblemError('conflict', `Cannot move ${from}: a file system is mounted at ${inner.point}.`, {
        hint: 'Replace the mount with a directory that has its files.',
      })
  }
}

async function checkPresent(location: StoreLocation): Promise<void> {
  if (await isPresent(location)) return
  throw new ProblemError('conflict', `The store directory ${location?.path} is missing.`, {
    hint: 'Mount its disk, and run the same command again.',
  })
}

/** Containers and the records of attempts refer to the old paths. */
async function checkNoTasks(store: string): Promise<void> {
  const list = async (name: string) =>
    (await readdir(path.join(store, 'tasks', name)).catch(whenAbsent)) ?? []
  for (const task of await list(''))
    if (!task.startsWith('.') && (await list(task)).some((attempt) => /^\d+$/.test(attempt)))
      throw new ProblemError('conflict', `Cannot move the store directory while task ${task} uses it.`, {
        hint: 'Run `submarine node drain NODE`, and leave the agent running until its tasks have ended.',
      })
}

/** A rollback would start a version that may not know the new directory. */
async function checkNoUpgrade({ folders }: DataFolder): Promise<void> {
  const db = await StateDb.open(folders.state)
  const { state } = await db.load().finally(() => db.close())
  if (['running', 'paused'].includes(upgradeOf(state)?.state ?? ''))
    throw new ProblemError('conflict', 'Cannot move the store directory during an upgrade of the cluster.', {
      hint: 'Finish the upgrade, and run the same command again.',
    })
}

/** Returns the PID of the agent that uses a data directory. Throws ProblemError if the directory is not usable. */
async function runningAgent(data: string): Promise<number | undefined> {
  try {
    return void (await (await openFolder(data)).close())
  } catch (error) {
    if (error instanceof FolderInUse) return error.pid
    throw error
  }
}

async function stopService({ data, onStep }: MoveOptions): Promise<void> {
  const pid = await runningAgent(data)
  if (!pid) return
  // After an upgrade, the service's main process is the agent's parent.
  const parent = /^PPid:\s+([1-9]\d*)/m.exec(await readFile(`/proc/${pid}/status`, 'utf8'))?.[1] ?? pid
  const main = await systemctl('show', '--property=MainPID', '--value').catch(() => undefined)
  if (!main || ![pid, Number(parent)].includes(Number(main.stdout)))
    throw new ProblemError('conflict', `The agent (pid ${pid}) must stop before the move can finish.`, {
      hint: 'Stop it and its supervisor, and run the same command again. The stored files are already copied.',
    })
  onStep('Stopping the agent')
  await update(data, { has_stopped_service: true })
  await systemctl('stop')
}

async function startService({ data, onStep }: MoveOptions): Promise<void> {
  if (!(await readLayout(data)).has_stopped_service) return
  await systemctl('start')
  await update(data, { has_stopped_service: undefined })
  onStep('Started the agent')
}

/** Deletes the copy that is not in use, and nothing else that its directory may hold. */
async function deleteCopy({ data, onStep, signal }: MoveOptions): Promise<void> {
  const { copy } = await readLayout(data)
  if (copy === undefined) return
  const directory = copy?.path ?? data
  if (await isPresent(copy)) {
    onStep(`Deleting the unused copy in ${directory}`)
    for (const part of storeParts.map((name) => path.join(directory, name)).filter(existsSync)) {
      for (const name of await readdir(part)) {
        signal.throwIfAborted()
        await removeTree(path.join(part, name))
      }
      // The part itself may be a mount point.
      await removeTree(part).catch(() => undefined)
    }
    const files = ['node/flushes', ...(copy ? ['node', 'reserve', markerFile] : [])]
    for (const name of files) await rm(path.join(directory, name), { recursive: true, force: true })
    if (copy) await rmdir(directory).catch(() => undefined)
  } else onStep(`The unused copy in ${directory} was not found. If its disk returns, delete it by hand`)
  await update(data, { copy: undefined, boot: undefined })
}
