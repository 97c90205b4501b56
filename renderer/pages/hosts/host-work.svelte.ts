import type { HostsView } from '../../../main/bridge/hosts.ts'
import { askDesktop } from '../../api/desktop.ts'
import { backOff, sleep } from '../../api/retry.ts'

/** Follows the progress of the host installations that the desktop app runs in the background. */
export class HostWork {
  #view = $state.raw<HostsView>()

  get view(): HostsView | undefined {
    return this.#view
  }

  /** Follows until the signal aborts. */
  async follow(signal: AbortSignal): Promise<void> {
    for (let failures = 0; !signal.aborted;)
      try {
        const view = await askDesktop('hosts.watch', { after: this.#view?.revision ?? 0 })
        if (!signal.aborted) this.#view = view
        failures = 0
      } catch {
        await sleep(backOff(failures++))
      }
  }
}
