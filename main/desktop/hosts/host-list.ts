import { setTimeout as delay } from 'node:timers/promises'
import { blocksInstall } from '../../../onboarding/index.ts'
import type { HostsView, HostView } from '../../bridge/hosts.ts'

/** A watch returns after this time even if nothing has changed. */
const longPollMs = 25_000
/** Changes within this time are reported together. */
const batchMs = 60
const maxLines = 300

/** The choices for a host that are saved across restarts of the app. */
export type HostChoices = Partial<Pick<HostView, 'cluster' | 'ignored' | 'tieBreaker' | 'storeDir'>>

export const newHost = (
  target: string,
  { cluster = null, ignored = [], tieBreaker, storeDir }: HostChoices = {},
): HostView => ({
  target,
  cluster,
  ignored,
  ...(tieBreaker && { tieBreaker }),
  ...(storeDir && { storeDir }),
  phase: 'connecting',
  question: null,
  failure: null,
  checks: [],
  busy: [],
  steps: [],
  sent: null,
  lines: [],
  node: null,
})

/** The state of all hosts as the page sees it. The page long-polls for changes and always gets the whole state. */
export class HostList {
  #view: HostsView = { revision: 1, mode: 'create', hosts: [], founder: null, created: null }
  #next = Promise.withResolvers<void>()

  get view(): HostsView {
    return this.#view
  }

  host(target: string): HostView | undefined {
    return this.#view.hosts.find((host) => host.target === target)
  }

  set(change: Partial<Omit<HostsView, 'revision'>>): void {
    this.#view = { ...this.#view, ...change, revision: this.#view.revision + 1 }
    this.#next.resolve()
    this.#next = Promise.withResolvers()
  }

  /** Updates a host. Updates for a host that has been removed are ignored. */
  change(target: string, change: Partial<HostView> | ((host: HostView) => Partial<HostView>)): void {
    const changed = (host: HostView) => ({
      ...host,
      ...(typeof change === 'function' ? change(host) : change),
    })
    this.set({ hosts: this.#view.hosts.map((host) => (host.target === target ? changed(host) : host)) })
  }

  appendLine(target: string, line: string): void {
    this.change(target, ({ lines }) => ({ lines: [...lines.slice(1 - maxLines), line] }))
  }

  /** Returns whether every check has passed or is ignored. */
  passesChecks(target: string): boolean {
    const { checks = [], ignored = [] } = this.host(target) ?? {}
    return !checks.some((check) => blocksInstall(check, ignored))
  }

  async watch(after: number): Promise<HostsView> {
    if (after === this.#view.revision) {
      const late = new AbortController()
      await Promise.race([
        this.#next.promise,
        delay(longPollMs, undefined, { signal: late.signal, ref: false }),
      ])
      late.abort()
      await delay(batchMs)
    }
    return this.#view
  }
}
