import { open, realpath } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import type { Logger } from 'pino'
import { ProblemError } from '../../contract/index.ts'
import { message, render } from '../../contract/messages/cluster.ts'
import type { AgentOptions } from '../daemon/options.ts'
import { addressesOf } from '../net/listen-address.ts'
import { type DataFolder, openFolder } from '../store/data-directory/data-folder.ts'
import { reportMissingStore } from '../store/data-directory/missing-stores.ts'
import { isPresent, readLayout } from '../store/data-directory/store-directory.ts'
import { StateDb } from '../store/metadata/state-db.ts'
import { type AgentContext, Started } from './context.ts'
import { openPeers } from './peers.ts'

/** The store directory has vanished under the running agent. */
export class StoreMissing extends Error {}

/** Resolves when the store directory is there. Until then, the log and the other nodes say that it is missing. */
export async function awaitStore(options: AgentOptions, log: Logger, signal: AbortSignal): Promise<void> {
  const { store } = await readLayout(options.data)
  if (!store || (await isPresent(store))) return
  const started = new Started()
  // The command handles signals only once the agent has started.
  const exit = () => process.exit(0)
  started.add(process.once('SIGTERM', exit).once('SIGINT', exit), (it) =>
    it.off('SIGTERM', exit).off('SIGINT', exit),
  )
  try {
    const folder = started.add(await openFolder(options.data), (it) => it.close())
    const report = await openReporter({ folder, log, started, address: addressesOf(options) }).catch(
      (err: unknown) => log.warn({ err }, 'cannot tell the other nodes that the store directory is missing'),
    )
    const warning = message('warning.store_missing', { name: folder.identity.name, path: store.path })
    for (let round = 0; !(await isPresent(store)); round++) {
      if (round % 60 === 0) log.error(render(warning))
      await Promise.all([report?.(store.path), delay(1000, undefined, { signal })])
    }
    await report?.('')
  } finally {
    await started.stop()
  }
}

async function openReporter(context: Parameters<typeof openPeers>[0]) {
  const db = await StateDb.open(context.folder.folders.state)
  const { state } = await db.load().finally(() => db.close())
  const { peers, gate } = await openPeers(context, { nodes: () => state.nodes })
  gate.admits = () => true
  const others = [...state.nodes.keys()].filter((node) => node !== context.folder.identity.node)
  return (path: string) => Promise.all(others.map((node) => reportMissingStore(peers, node, path)))
}

/** Keeps the disk of the store directory from being unmounted, and reports StoreMissing if it goes away anyway. */
export async function watchStore({ folder, options, started, onFatal }: AgentContext): Promise<void> {
  await checkOption(folder, options.storeDir)
  const { store } = await readLayout(folder.path)
  if (!store) return
  const missing = new StoreMissing(`The store directory ${store.path} is missing.`)
  if (!(await isPresent(store))) throw missing
  started.add(await open(store.path), (it) => it.close())
  const { signal } = started.add(new AbortController(), (it) => it.abort())
  const watch = async () => {
    while (await isPresent(store).catch(() => true)) await delay(1000, undefined, { signal })
    onFatal(missing)
  }
  watch().catch(() => undefined)
}

async function checkOption({ path, store }: DataFolder, wanted: string | undefined): Promise<void> {
  if (!wanted || (await realpath(wanted).catch(() => wanted)) === (await realpath(store))) return
  throw new ProblemError('invalid_request', `The store directory of this node is ${store}, not ${wanted}.`, {
    hint: `Remove --store-dir, or move the files with \`submarine agent move-store --data ${path} ${wanted}\`.`,
  })
}
