import type { KeyValue, KvOp } from '../../raft/storage/disk.ts'
import { never } from './life.ts'
import type { Rng } from '../../raft/testing/rng.ts'

/** The disk that a database is opened on. */
interface Mount {
  wait(call: string, name: string): Promise<void>
  append(db: Database, name: string, ops: readonly KvOp[], sync: boolean): Promise<void>
}

/**
 * A key-value database with LevelDB's failure modes. A crash may lose any suffix of the unsynced batches. After a
 * failed append, later writes are acknowledged but lost. After a failed sync, all writes fail.
 */
export class Database {
  /** The data that survives any crash. */
  readonly durable = new Map<string, Buffer>()
  /** The batches that are only in the page cache, in order. A power cut preserves a prefix of them. */
  #unsynced: (readonly KvOp[])[] = []
  /** The completion time of the last started write. */
  busyUntil = 0
  /** False if the file CURRENT is lost, without which LevelDB cannot open the database. */
  current = true
  /** A full disk tore a record, so all later records are unrecoverable. */
  #poisoned = false
  #syncFailed = false

  /** Simulates a process crash. `powerCut` also loses the page cache. */
  crash(powerCut: boolean, rng: Rng): void {
    this.#poisoned = false
    this.#syncFailed = false
    if (!powerCut) return
    const surviving = this.#unsynced.slice(0, rng.int(this.#unsynced.length + 1))
    this.#unsynced = []
    for (const ops of surviving) apply(this.durable, ops)
  }

  /** Makes the write-ahead log durable, as LevelDB does when it opens a database. */
  recover(): void {
    for (const batch of this.#unsynced) apply(this.durable, batch)
    this.#unsynced = []
  }

  /** The bytes of a record that was never acknowledged may have arrived nonetheless. */
  interrupted(ops: readonly KvOp[], rng: Rng): boolean {
    const arrived = !this.#poisoned && !this.#syncFailed && rng.chance(0.5)
    if (arrived) this.#unsynced.push(ops)
    return arrived
  }

  write(ops: readonly KvOp[], sync: boolean): void {
    if (this.#poisoned) return
    this.#unsynced.push(ops)
    if (!sync) return
    this.recover()
  }

  get failing(): boolean {
    return this.#syncFailed
  }
  tear(): void {
    this.#poisoned = true
  }
  failSync(ops: readonly KvOp[], rng: Rng): void {
    this.interrupted(ops, rng)
    this.#syncFailed = true
  }

  open(mount: Mount, name: string): KeyValue {
    const contents = new Map(this.durable)
    let closed = false
    return {
      batch: async (ops, sync) => {
        if (closed) throw new Error(`${name} is closed`)
        await mount.append(this, name, ops, sync)
      },
      get: async (key) => {
        await mount.wait('get', name)
        return contents.get(key)
      },
      range: (from, to) => range(contents, mount, from, to),
      close: async () => {
        closed = true
        await mount.wait('close', name)
      },
    }
  }
}

async function* range(
  contents: ReadonlyMap<string, Buffer>,
  mount: Mount,
  from: string,
  to: string,
): AsyncGenerator<readonly [string, Buffer]> {
  await mount.wait('range', from)
  const keys = [...contents.keys()].filter((key) => key >= from && key < to).sort()
  for (const key of keys) yield [key, contents.get(key) ?? (await never())]
}

function apply(to: Map<string, Buffer>, ops: readonly KvOp[]): void {
  for (const op of ops) {
    if (op.type === 'del') to.delete(op.key)
    else to.set(op.key, Buffer.from(op.value))
  }
}
