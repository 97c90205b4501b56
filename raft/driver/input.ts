import type { Clock } from './clock.ts'
import { Arrivals, Outbox } from './forwards.ts'
import type { Member } from './member.ts'
import type { Proposals } from './proposals.ts'
import type { Sender } from './sender.ts'
import type { Snapshots } from './snapshots.ts'
import type { SnapshotBytes } from '../storage/store.ts'
import { NONE, RaftError, type Message, type ProposeMessage, type SnapshotMessage } from '../core/types.ts'

/** Handles incoming messages, and forwards commands to the leader. */
export class Input {
  readonly #m: Member
  readonly #clock: Clock
  readonly #proposals: Proposals
  readonly #snapshots: Snapshots
  readonly #sender: Sender
  readonly #outbox: Outbox
  readonly #arrivals = new Arrivals()
  /** A random ID that distinguishes this process from the same member before a restart. */
  readonly #origin: number

  constructor(m: Member, clock: Clock, proposals: Proposals, snapshots: Snapshots, sender: Sender) {
    this.#m = m
    this.#clock = clock
    this.#proposals = proposals
    this.#snapshots = snapshots
    this.#sender = sender
    this.#outbox = new Outbox(m.options.maxMessageBytes)
    this.#origin = Math.floor(m.env.random() * 2 ** 48)
  }

  onMessage(m: Message): void {
    if (this.#m.stopped) return
    this.#m.metrics.messagesIn++
    this.#m.guard(() => {
      if (m.type === 'propose') this.#onForwarded(m)
      else if (m.type === 'proposeRefused') this.#proposals.onRefused(m)
      // Snapshot messages are handled only by `onSnapshot`, which also gets their data.
      else if (m.type !== 'snapshot') this.#clock.step(m)
    })
    this.#m.schedule()
  }

  async onSnapshot(m: SnapshotMessage, data: SnapshotBytes): Promise<void> {
    if (this.#m.stopped) throw new RaftError('stopped', 'the member does not run any more')
    await this.#snapshots.receive(m, data)
    this.#m.guard(() => this.#clock.step(m))
    this.#m.schedule()
  }

  #onForwarded(m: ProposeMessage): void {
    const { node } = this.#m
    if (node.role !== 'leader' || node.term !== m.term) {
      // The rejection is uncertain, because an earlier copy may have reached the leader of that term.
      this.#refuse(m, m.commands, { certain: false, busy: false })
      return
    }
    if (!this.#arrivals.first(m)) return
    const refused = { dropped: [] as Uint8Array[], busy: [] as Uint8Array[] }
    for (const c of m.commands) {
      const result = node.propose(c)
      if (typeof result === 'string') refused[result].push(c)
      else this.#sender.awaits(m.from, result.index)
    }
    this.#refuse(m, refused.dropped, { certain: true, busy: false })
    this.#refuse(m, refused.busy, { certain: true, busy: true })
  }

  #refuse(
    { from: to, number }: ProposeMessage,
    commands: readonly Uint8Array[],
    how: { certain: boolean; busy: boolean },
  ): void {
    if (commands.length === 0) return
    this.#m.send([{ type: 'proposeRefused', from: this.#m.o.id, to, term: 0, number, commands, ...how }])
  }

  /** Forwards a command, and returns the number of the message that carries it. */
  forward(command: Uint8Array): number {
    return this.#outbox.add(command)
  }

  sendForwards(): void {
    const messages = this.#outbox.take()
    const { leader: to, term } = this.#m.node
    const from = this.#m.o.id
    if (to === NONE || to === from) return // they are sent again later
    for (const { number, commands } of messages)
      this.#m.send([{ type: 'propose', from, to, term, origin: this.#origin, number, commands }])
  }
}
