// The invariants of the store. They are checked on the rows and the disks, independently of garbage collection.
import { hash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { itemsOfTrash, liveItems, type StoredItem } from '../../agent/state/storage/replicated-content.ts'
import type { StoredTree } from '../../agent/state/state.ts'
import { itemsOfRecord } from '../../agent/store/metadata/archive-indexes.ts'
import { partsOf, type TreeEntry } from '../../contract/trees/entry.ts'
import type { Node, SimulatedCluster } from './cluster.ts'

const fileOf = ({ directory }: Node, sha256: string) =>
  path.join(directory, 'blobs', sha256.slice(0, 2), sha256)
const describe = ({ source, id, sha256, holders }: StoredItem) =>
  `${source} ${id.slice(0, 20)} (${sha256.slice(0, 6)}, held by ${holders.join(' and ')})`

/** Checks the invariants, and collects their violations. */
export class Invariants {
  readonly violations: string[] = []
  readonly #cluster: SimulatedCluster
  readonly #manifests = new Map<string, TreeEntry[]>()
  /** The length of the history at the last check. */
  #checked = 0
  #hasDeleted = false

  constructor(cluster: SimulatedCluster) {
    const { scheduler } = (this.#cluster = cluster)
    scheduler.onRest = () => this.#checkHolders()
    scheduler.onBlobDeleted = (sha256, { operation }) => {
      scheduler.note(`${operation.name} deletes ${sha256.slice(0, 6)}`)
      this.#hasDeleted = true
    }
  }

  /** Checks that a save has the files that its task wrote. */
  checkSaved({ sha256 }: StoredTree, files: ReadonlyMap<string, string>): void {
    const entries = this.#entriesOf(sha256)
    for (const [name, digest] of files)
      if (entries && !entries.some((entry) => entry.path === `output/${name}` && entry.sha256 === digest))
        this.fail(`The saved tree ${sha256.slice(0, 6)} lacks ${name}.`)
  }

  /** Checks that an acknowledged upload has had a row. The other checks then cover its copies. */
  checkAcknowledged(sha256: string): void {
    if (!this.#cluster.history.some(({ state }) => state.blobs.has(sha256)))
      this.fail(`The upload ${sha256.slice(0, 6)} was acknowledged without a row.`)
  }

  /** Checks a cluster that has had time to repair and collect: every blob has its copies, and no other blob remains. */
  checkSettled(): void {
    const nodes = this.#cluster.nodes.filter(({ isLost }) => !isLost)
    const needed = new Set<string>()
    for (const item of this.#items()) {
      const holders = nodes.filter(({ id }) => item.holders.includes(id))
      // An earlier sync is not repaired, and an only copy may have been on the lost node.
      const mayLackCopies = item.isFallback || !holders.length
      if (holders.length !== 2 && !mayLackCopies)
        this.fail(`In the end, ${describe(item)} does not have two holders.`)
      for (const blob of this.#blobsOf(item)) {
        for (const { id } of holders.length < 2 ? nodes : holders) needed.add(`${id} ${blob}`)
        for (const node of holders)
          if (!existsSync(fileOf(node, blob)) || hash('sha256', readFileSync(fileOf(node, blob))) !== blob)
            this.fail(
              `In the end, ${node.id} has no intact copy of ${blob.slice(0, 6)} of ${describe(item)}.`,
            )
      }
    }
    for (const { id, directory } of nodes)
      for (const name of readdirSync(path.join(directory, 'blobs'), {
        recursive: true,
        encoding: 'utf8',
      }).sort())
        if (/^[0-9a-f]{2}\//.test(name) && !needed.has(`${id} ${name.slice(3)}`))
          this.fail(`In the end, ${id} still has ${name.slice(3, 9)}, which no row places there.`)
  }

  /** After every commit and every deletion: each holder has all blobs of its rows, so that any one of them is enough. */
  #checkHolders(): void {
    const { history, nodes } = this.#cluster
    if (this.violations.length || (this.#checked === history.length && !this.#hasDeleted)) return
    this.#checked = history.length
    this.#hasDeleted = false
    for (const item of this.#items())
      for (const blob of this.#blobsOf(item)) {
        const found = nodes.filter((node) => existsSync(fileOf(node, blob)))
        // A new manifest for stored files can wait on another node for a holder that is down or full.
        const mayBeElsewhere = item.form === 'tree' && blob === item.sha256
        const lost = nodes.filter(({ isLost }) => isLost).length
        if (mayBeElsewhere && found.length + lost >= Math.min(2, item.holders.length)) continue
        for (const node of nodes) {
          if (node.isLost || !item.holders.includes(node.id) || found.includes(node)) continue
          const rest = `Copies left: ${found.length}.`
          this.fail(`${node.id} lacks ${blob.slice(0, 6)} of ${describe(item)}. ${rest}`)
        }
      }
  }

  /** Records a violation. The steps after it are of no interest. */
  fail(message: string): void {
    this.#cluster.scheduler.isNoting = false
    this.violations.push(message)
  }

  #items(): StoredItem[] {
    const { state, archived } = this.#cluster.log
    // The trash is listed by itself, because the collector reads the same table as `liveItems`.
    const trash = state.trash.valueSeq().flatMap(itemsOfTrash)
    const live = [...liveItems(state)].filter(({ source }) => source !== 'trash')
    return [...live, ...trash, ...archived.values().flatMap(itemsOfRecord)]
  }

  #blobsOf({ form, sha256 }: StoredItem): Set<string> {
    const entries = form === 'tree' ? (this.#entriesOf(sha256) ?? []) : []
    return new Set([sha256, ...entries.flatMap((entry) => partsOf(entry).map(([blob]) => blob))])
  }

  #entriesOf(sha256: string): TreeEntry[] | undefined {
    const file = this.#manifests.has(sha256)
      ? undefined
      : this.#cluster.nodes.map((node) => fileOf(node, sha256)).find(existsSync)
    if (file) {
      const lines = readFileSync(file, 'utf8').split('\n').slice(0, -1)
      this.#manifests.set(
        sha256,
        lines.map((line) => JSON.parse(line) as TreeEntry),
      )
    }
    return this.#manifests.get(sha256)
  }
}
