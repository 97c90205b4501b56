import type { Member } from './member.ts'
import type { Message } from '../core/types.ts'

/** After a stall, ticks beyond this number are dropped, so that messages are handled before any timeout expires. */
const MAX_TICKS_AT_ONCE = 2

export interface ClockHost {
  /** Called about once per heartbeat interval, for periodic work. */
  timePassed(): void
  /** Processes the result of the ticks synchronously. Most ticks produce no work, so deferring would waste a wake-up. */
  pump(): void
}

/**
 * Converts time into ticks. Wake-ups are most of an idle member's cost, so the clock sleeps through ticks that have
 * no effect and delivers them later. A leader wakes to send heartbeats, and a follower only when it receives them.
 */
export class Clock {
  readonly #m: Member
  readonly #host: ClockHost
  /** The time of tick 0. It differs between members, which makes simultaneous elections less likely. */
  readonly #origin: number
  /** The last tick that was delivered or dropped, and the tick of the last `timePassed` call. */
  #counted = 0
  #told = 0
  #timer: { readonly tick: number; readonly cancel: () => void } | undefined

  constructor(m: Member, host: ClockHost) {
    this.#m = m
    this.#host = host
    this.#origin = m.env.now()
    this.#setTimer()
  }

  /** Delivers any skipped ticks to the core, and then the message. */
  step(message: Message): void {
    const due = this.#due()
    const wake = this.#timer?.tick ?? 0
    this.#countQuiet(Math.min(due, wake - 1))
    this.#m.node.step(message)
    // Do not replace an overdue timer, because only its handler drops the ticks of a stall.
    if (due < wake) this.#setTimer()
    this.#tell()
  }

  stop(): void {
    this.#timer?.cancel()
  }

  #due(): number {
    return Math.floor((this.#m.env.now() - this.#origin) / this.#m.options.tickMs)
  }

  #countQuiet(upTo: number): void {
    const { node } = this.#m
    for (; this.#counted < upTo && node.quietTicks > 0; this.#counted++) node.tick()
  }

  #tell(): void {
    const { tickMs, heartbeatMs } = this.#m.options
    if ((this.#counted - this.#told) * tickMs < heartbeatMs) return
    this.#told = this.#counted
    this.#host.timePassed()
  }

  #setTimer(): void {
    const { env, node, options, stopped } = this.#m
    const tick = this.#counted + node.quietTicks + 1
    if (stopped || this.#timer?.tick === tick) return
    this.#timer?.cancel()
    const ms = Math.max(0, this.#origin + tick * options.tickMs - env.now())
    this.#timer = { tick, cancel: env.after(ms, () => this.#onTimer(tick)) }
  }

  /** Delivers ticks after pending input, so that a heartbeat in the socket is handled before the timeout expires. */
  #onTimer(tick: number): void {
    const { env, metrics, node, options } = this.#m
    this.#timer = undefined
    this.#countQuiet(tick - 1)
    // A timer may fire a moment early.
    const left = Math.max(tick, this.#due()) - this.#counted
    // A stalled leader gets enough ticks to send a heartbeat immediately.
    const owed = node.role === 'leader' ? Math.round(options.heartbeatMs / options.tickMs) : 0
    const ticks = Math.min(left, Math.max(owed, MAX_TICKS_AT_ONCE))
    this.#counted += left
    metrics.ticksDropped += left - ticks
    env.defer(() => {
      if (this.#m.stopped) return
      this.#m.guard(() => {
        for (let i = 0; i < ticks; i++) node.tick()
        this.#tell()
        this.#host.pump()
        this.#setTimer()
      })
    })
  }
}
