import type { Readable } from 'node:stream'
import type { BackupFile, BackupJob, BackupJobInput } from '../../../contract/cluster/backup.ts'
import { type Actor, invalidField, ProblemError } from '../../../contract/index.ts'
import type { Controller } from '../../controllers/controller.ts'
import { nextRun } from '../../controllers/cron.ts'
import { describeError, writeFullBackup } from '../../recovery/full-backup.ts'
import { Repository } from '../../recovery/repository.ts'
import type { BackupRow } from '../../state/storage/rows.ts'
import { backupContext } from '../../state/nodes/sealed.ts'
import { bearerTokenOf } from '../access/actors.ts'
import { authorize } from '../access/authorize.ts'
import { awaitConsistency, type Consistency, type ServiceDeps } from '../context.ts'
import { targetOf } from '../data/storage-target.ts'
import type { CommandOf } from '../../state/commands.ts'
import { supportsLevel } from '../../state/nodes/upgrade.ts'
import type { State } from '../../state/state.ts'

const progressEveryMs = 5000

const viewOf = ({ target, sealed: _, resource_version: __, ...job }: BackupRow): BackupJob => ({
  ...job,
  url: target.url,
})

/** Each destination has one schedule. */
function scheduleIdFor({ backups }: State, url: string): string {
  const bare = (text: string) => text.replace(/\/$/, '')
  const same = backups.find(({ cron, target }) => !!cron && bare(target.url) === bare(url))
  let id = 'scheduled'
  for (let number = 2; backups.has(id); number++) id = `scheduled-${number}`
  return same?.id ?? id
}

/** Manages full backups to a storage, which the leader writes. */
export class BackupService {
  readonly #deps: ServiceDeps

  constructor(deps: ServiceDeps) {
    this.#deps = deps
  }

  async get(actor: Actor, consistency: Consistency): Promise<{ jobs: BackupJob[] }> {
    authorize(actor, 'cluster:admin')
    await awaitConsistency(this.#deps.cluster, consistency)
    return { jobs: [...this.#deps.cluster.state().backups.values()].map(viewOf) }
  }

  /** Throws ProblemError `source_failed` if the storage refuses the actor, or `conflict` for another passphrase. */
  async start(actor: Actor, input: BackupJobInput): Promise<BackupJob> {
    const { cluster, outputStorage, seal } = this.#deps
    const { url, storage, passphrase, retain, cron = null, time_zone } = input
    authorize(actor, 'cluster:admin')
    if (cron && !nextRun({ cron, time_zone }, Date.now())) throw invalidField('/cron', 'matches no date')
    await cluster.barrier()
    const target = targetOf(cluster.state(), actor, url, storage)
    const remote = await outputStorage.client(target, bearerTokenOf(actor))
    await Repository.create({ ...target, remote }, passphrase)
    const sealed = await seal(passphrase, backupContext)
    const id = cron ? scheduleIdFor(cluster.state(), target.url) : 'manual'
    return this.#start(actor, { id, target, sealed, retain, cron, time_zone })
  }

  /** Makes a schedule due, unless it is already. */
  async run(actor: Actor, id: string): Promise<BackupJob> {
    authorize(actor, 'cluster:admin')
    await this.#deps.cluster.barrier()
    const row = this.#deps.cluster.state().backups.get(id)
    if (!row?.cron) throw new ProblemError('not_found', `Backup schedule ${id} not found.`)
    const { target, sealed, retain, cron, time_zone, next_run } = row
    if (Date.parse(next_run ?? '') <= Date.now()) return viewOf(row)
    return this.#start(actor, { id, target, sealed, retain, cron, time_zone })
  }

  async #start(actor: Actor, job: Omit<CommandOf<'backup.start'>, 'type'>): Promise<BackupJob> {
    const { cluster } = this.#deps
    await cluster.propose({ type: 'backup.start', ...job }, actor)
    const row = cluster.state().backups.get(job.id)
    if (!row) throw new ProblemError('conflict', 'The backup was cancelled.')
    return viewOf(row)
  }

  /** Passes on a backup that a client downloads, and records it once it is complete. */
  async *recorded(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const { cluster } = this.#deps
    yield* bytes
    // The backup is good even if this fails.
    if (supportsLevel(cluster.state(), 5))
      await cluster.propose({ type: 'backup.downloaded' }, { kind: 'system' }).catch(() => undefined)
  }

  async cancel(actor: Actor, id: BackupJob['id']): Promise<void> {
    authorize(actor, 'cluster:admin')
    await this.#deps.cluster.propose({ type: 'backup.cancel', id }, actor)
  }

  async file(actor: Actor, file: BackupFile): Promise<Readable> {
    authorize(actor, 'cluster:admin')
    return this.#deps.backups.file(file)
  }

  /** All jobs share one ID, so that only one backup runs at a time. */
  readonly controller: Controller = {
    name: 'backup',
    all: () => ['next'],
    affected: ({ changed }) => (changed.has('backups') ? ['next'] : []),
    reconcile: ({ backups }, _id, now) => {
      const row = backups.filter(({ next_run }) => next_run).minBy(({ next_run }) => next_run)
      const due = row?.next_run
      if (!due) return {}
      return now < Date.parse(due)
        ? { runAt: Date.parse(due) }
        : { effect: () => this.#run(row, due), runAt: now }
    },
  }

  async #run({ id, target, sealed, retain, cron, time_zone }: BackupRow, due: string): Promise<void> {
    const { cluster, outputStorage, backups, open } = this.#deps
    const stop = new AbortController()
    let copied_bytes = 0
    const isWanted = () => cluster.status().isLeader && cluster.state().backups.get(id)?.next_run === due
    const timer = setInterval(() => {
      if (!isWanted()) return stop.abort()
      cluster
        .propose({ type: 'backup.progress', id, due, copied_bytes }, { kind: 'system' })
        .catch(() => undefined)
    }, progressEveryMs).unref()
    const write = async () => {
      const remote = await outputStorage.client(target)
      // Not `create`: on a node that has not mounted an NFS share, that would fill the local disk.
      const repository = await Repository.open({ ...target, remote }, await open(sealed ?? '', backupContext))
      const series = `${cluster.state().cluster.first()?.id}-${id}`
      const onProgress = (bytes: number) => void (copied_bytes = bytes)
      return writeFullBackup(repository, backups, { series, retain, onProgress, signal: stop.signal })
    }
    const result = await write().catch((error: unknown) => ({ error: describeError(error).slice(0, 1000) }))
    clearInterval(timer)
    // The backup stays due, so the next leader continues it.
    if (stop.signal.aborted || !isWanted()) return
    const next_run = cron && nextRun({ cron, time_zone }, Date.now())
    await cluster.propose({ type: 'backup.end', id, due, next_run, result }, { kind: 'system' })
  }
}
