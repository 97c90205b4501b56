import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { z } from 'zod'
import type { Message } from '../../contract/messages/catalog.ts'
import { message, render } from '../../contract/messages/cluster.ts'
import type { Log } from '../daemon/log.ts'
import type { AgentOptions } from '../daemon/options.ts'
import { writeFileDurably } from '../store/data-directory/files.ts'
import { formatAddress, parseAddress } from '../net/host-port.ts'
import { deviceOf, isAny, isLoopback, ownAddress } from '../net/listen-address.ts'

/** Where the advertised address was last seen. It holds only while `given`, the value of --advertise, is the same. */
const Seen = z.object({ given: z.string(), host: z.string(), device: z.string(), isLeased: z.boolean() })
type Seen = z.infer<typeof Seen>

export interface AddressWatchOptions {
  readonly options: Pick<AgentOptions, 'data' | 'advertise'>
  /** `host` is the address that the agent listens on. The watch updates `advertise`. */
  readonly address: { readonly host: string; advertise: string }
  readonly log: Log<'warn'>
}

/**
 * Replaces the advertised address when its network interface gets another one. An address from --advertise is replaced
 * only if it was a DHCP lease of this host. Host names and addresses behind NAT are on no interface, and never change.
 */
export class AddressWatch {
  readonly #options: AddressWatchOptions
  readonly #file: string
  readonly #given: string
  #seen: Seen | undefined
  #isConfirmed = false
  #warning: Message | undefined
  #checking: Promise<void> | undefined
  onChange = (): void => undefined

  private constructor(options: AddressWatchOptions) {
    this.#options = options
    this.#file = path.join(options.options.data, 'address.json')
    this.#given = options.options.advertise ?? ''
  }

  /** Restores the address of the last run, which may have ended before a reboot, and checks it. */
  static async open(options: AddressWatchOptions): Promise<AddressWatch> {
    const watch = new AddressWatch(options)
    const saved = await readFile(watch.#file, 'utf8')
      .then((text) => Seen.parse(JSON.parse(text)))
      .catch(() => undefined)
    if (saved?.given === watch.#given && isAny(options.address.host)) {
      watch.#seen = saved
      watch.#advertise(saved.host)
    }
    await watch.check()
    return watch
  }

  warnings(): Message[] {
    return this.#warning ? [this.#warning] : []
  }

  /** Never throws. */
  check(): Promise<void> {
    return (this.#checking ??= this.#check()
      .catch((err: unknown) => this.#options.log.warn({ err }, "failed to check this host's address"))
      .finally(() => (this.#checking = undefined)))
  }

  async #check(): Promise<void> {
    const { address, log } = this.#options
    const before = parseAddress(address.advertise)?.host ?? ''
    const host = await this.#successorOf(before)
    if (host !== before) {
      this.#advertise(host)
      this.#isConfirmed = false
      log.warn({ before, now: host }, "this host's address has changed")
      this.onChange()
    }
    const device = deviceOf(host)
    const seen = this.#seen
    const warning = !device && seen ? this.#warningAbout(seen) : undefined
    if (warning && !this.#warning) log.warn({}, render(warning))
    this.#warning = warning
    if (!device || isLoopback(host) || this.#isConfirmed) return
    this.#seen = { given: this.#given, host, device, isLeased: (await leasesOn(device)).includes(host) }
    await writeFileDurably(this.#file, JSON.stringify(this.#seen))
    this.#isConfirmed = true
  }

  /** Returns the address to advertise instead of `host`, or `host` itself. */
  async #successorOf(host: string): Promise<string> {
    const seen = this.#seen
    if (!isAny(this.#options.address.host)) return host
    // The agent has started before the network was up.
    if (!seen) return !this.#given && isLoopback(host) ? ownAddress() : host
    if (deviceOf(host)) return host
    const candidates = addressesOn(seen)
    const leases = seen.isLeased && candidates.length ? await leasesOn(seen.device) : []
    return candidates.find((one) => leases.includes(one)) ?? (this.#given ? host : (candidates[0] ?? host))
  }

  #warningAbout(seen: Seen): Message {
    const { address } = this.#options
    const now = formatAddress(
      addressesOn(seen)[0] ?? ownAddress(),
      parseAddress(address.advertise)?.port ?? 0,
    )
    return message('network.address_gone', { before: seen.host, now, isBound: !isAny(address.host) })
  }

  #advertise(host: string): void {
    const { address } = this.#options
    address.advertise = formatAddress(host, parseAddress(address.advertise)?.port ?? 0)
  }
}

/** Returns the addresses of an interface that could replace one. A host gives itself a link-local one if DHCP fails. */
const addressesOn = ({ device, host }: Seen): string[] =>
  (networkInterfaces()[device] ?? [])
    .map(({ address }) => address)
    .filter((one) => isIP(one) === isIP(host) && !/^(169\.254\.|fe80:)/.test(one))

/** Returns the addresses of an interface that have a limited lifetime, or none if `ip` is not installed. */
async function leasesOn(device: string): Promise<string[]> {
  const words = ['-oneline', 'address', 'show', 'dev', device, 'dynamic']
  const { stdout } = await promisify(execFile)('ip', words, { timeout: 10_000 }).catch(() => ({ stdout: '' }))
  const lines = stdout.split('\n').filter((line) => !line.includes(' temporary '))
  return lines.flatMap((line) => / inet6? ([^/ ]+)/.exec(line)?.[1] ?? [])
}
