import { type Actor, actorName, type ProblemError, type Route } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { AuditNote } from '../../state/audit/commands.ts'

/** A request that was denied. */
export interface DeniedRequest {
  readonly actor: Actor
  readonly problem: ProblemError
  readonly access: Route['access'] | undefined
  readonly method: string
  /** The route pattern, without parameter values. */
  readonly path: string
  readonly params: Readonly<Record<string, string>>
  /** The user name that the caller claimed, if such a user exists. */
  readonly account?: string | undefined
  readonly address: string
  readonly request: string
}

/** Identical denials within this time are combined into one record. */
const windowMs = 60_000
/** The maximum number of distinct records per actor and window. */
const mostEach = 20
/** The maximum number of pending records. Beyond it, only existing counts increase. */
const mostWaiting = 2_000

interface Counted {
  note: AuditNote
  /** The number of denials that are not in the audit log yet. */
  untold: number
  readonly until: number
}

/**
 * Writes denied requests to the audit log. The first of each kind is written at once. Repeats are counted and written
 * at the end of the minute, so that a script that keeps retrying costs one record per minute.
 */
export class Denials {
  readonly #propose: (notes: readonly AuditNote[]) => Promise<unknown>
  readonly #now: () => number
  readonly #counted = new Map<string, Counted>()
  readonly #timer: NodeJS.Timeout
  #recording: Promise<void> = Promise.resolve()

  constructor(propose: (notes: readonly AuditNote[]) => Promise<unknown>, now: () => number) {
    this.#propose = propose
    this.#now = now
    this.#timer = setInterval(() => void this.tell(), windowMs / 4).unref()
  }

  close(): void {
    clearInterval(this.#timer)
  }

  add(note: AuditNote): void {
    const key = this.#keyOf(note)
    const known = this.#counted.get(key)
    if (known && (known.until > this.#now() || known.untold > 0)) {
      known.untold++
      known.note = { ...note, object: known.note.object, text: known.note.text }
      return
    }
    if (this.#counted.size >= mostWaiting) return
    this.#counted.set(key, {
      note: this.#isMany(key) ? summed(note) : note,
      untold: 1,
      until: this.#now() + windowMs,
    })
    if (!this.#isMany(key)) void this.tell(key)
  }

  /** Writes pending records: those of one kind, or all whose minute has ended. */
  tell(only?: string): Promise<void> {
    this.#recording = this.#recording.then(() => this.#recordDue(only))
    return this.#recording
  }

  async #recordDue(only: string | undefined): Promise<void> {
    const due = [...this.#counted].filter(
      ([key, { until }]) => key === only || (!only && until <= this.#now()),
    )
    const unrecorded = due.filter(([, { untold }]) => untold > 0).map(([, counted]) => counted)
    const counts = unrecorded.map((counted) => counted.untold)
    for (const counted of unrecorded) counted.untold = 0
    if (unrecorded.length) {
      const notes = unrecorded.map(({ note }, at) => ({ ...note, count: counts[at] ?? 1 }))
      await this.#propose(notes).catch(() => {
        // Restore the counts, so that the next write includes them.
        for (const [at, counted] of unrecorded.entries()) counted.untold += counts[at] ?? 0
      })
    }
    for (const [key, { until, untold: left }] of this.#counted)
      if (until <= this.#now() && left === 0) this.#counted.delete(key)
  }

  #keyOf({ actor, action, object, code, address }: AuditNote): string {
    const key = JSON.stringify([actor, action, object.kind, object.id, code, address])
    if (this.#counted.has(key)) return key
    let own = 0
    const prefix = JSON.stringify([actor]).slice(0, -1)
    for (const each of this.#counted.keys()) if (each.startsWith(prefix)) own++
    return own < mostEach ? key : many + actor
  }

  #isMany(key: string): boolean {
    return key.startsWith(many)
  }
}

const many = 'many '

/** Returns the summary record for an actor's denials beyond `mostEach`. */
const summed = (note: AuditNote): AuditNote => ({
  ...note,
  object: { kind: note.object.kind, id: null },
  text: message('audit.denied_many'),
})

/** Returns the audit note for a denied request. */
export function noteOf(call: DeniedRequest, at: string): AuditNote {
  const { actor, problem, access, account, method, path, params, address, request } = call
  const [kind = 'request'] = account === undefined ? (access?.split(':') ?? []) : ['user']
  const id = account ?? Object.values(params)[0]
  return {
    at,
    actor: actorName(actor),
    token: actor.kind === 'user' ? (actor.token ?? null) : null,
    address,
    request,
    // Use the same action as for successful logins, so that one search finds both.
    action: account === undefined ? (access?.replace(':', '.') ?? 'request') : 'token.create',
    object: { kind, id: id === undefined ? null : printable(id) },
    decision: 'refused',
    code: problem.code,
    text: message('audit.denied', { request: printable(`${method} ${path}`), code: problem.code }),
    count: 1,
  }
}

const printable = (text: string): string => text.replaceAll(/[\u0000-\u001f\u007f]/g, '?').slice(0, 300)
