/** A transfer adds at most about this many ms to the queues of the network. */
const queueMs = 50
/** The best rate counts for this many ms, because a pause of a busy CPU or disk says nothing about the link. */
const peakMs = 2000
const smallest = 32 * 1024
const largest = 4 * 1024 ** 2

/**
 * Limits the unacknowledged bytes of a transfer to those that arrive in two round trips and 50 ms. TCP alone
 * fills the queue of a slow link until it drops packets, and Raft's heartbeats wait in that queue. The aim is that of
 * LEDBAT (RFC 6817). Times are in ms.
 */
export class SendWindow {
  #sent = 0
  #acknowledged = 0
  #peak = { bytes: 0, time: 0 }
  #roundTrip = Infinity
  /** The write whose round trip is being measured. */
  #probe: { from: number; time: number } | undefined
  /** Recent acknowledgements, each with the total before it. */
  readonly #recent: { before: number; time: number }[] = []

  get unacknowledged(): number {
    return this.#sent - this.#acknowledged
  }

  /** Returns how many more bytes may be sent. */
  room(now: number): number {
    while (now - (this.#recent[0]?.time ?? now) > 2 * this.#roundTrip + queueMs) this.#recent.shift()
    const arrived = this.#acknowledged - (this.#recent[0]?.before ?? this.#acknowledged)
    if (arrived >= this.#peak.bytes || now - this.#peak.time > peakMs)
      this.#peak = { bytes: arrived, time: now }
    return Math.max(0, Math.min(largest, Math.max(smallest, this.#peak.bytes)) - this.unacknowledged)
  }

  send(bytes: number, now: number): void {
    this.#probe ??= { from: this.#sent, time: now }
    this.#sent += bytes
  }

  /** `total` is the number of bytes that the receiver has got so far. */
  acknowledge(total: number, now: number): void {
    this.#recent.push({ before: this.#acknowledged, time: now })
    this.#acknowledged = total
    if (!this.#probe || total <= this.#probe.from) return
    this.#roundTrip = Math.min(this.#roundTrip, now - this.#probe.time)
    this.#probe = undefined
  }
}
