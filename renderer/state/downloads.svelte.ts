import type { DownloadRequest, DownloadView } from '../../main/bridge/downloads.ts'
import { askDesktop } from '../api/desktop.ts'
import { t } from '../messages/app.ts'
import type { Notices } from './notices.svelte.ts'

const refreshMs = 250

/** Starts and follows the downloads of the desktop app. A browser shows its downloads itself. */
class Downloads {
  items = $state.raw<readonly DownloadView[]>([])
  #notices: Notices | undefined

  /** Takes over the links to the API, and keeps `items` up to date until the page closes. */
  async follow(notices: Notices): Promise<never> {
    this.#notices = notices
    document.addEventListener('click', (event) => {
      const link = event.target instanceof Element ? event.target.closest('a[href^="/api/"]') : null
      if (!link || event.defaultPrevented) return
      event.preventDefault()
      this.start({ url: link.getAttribute('href') ?? '' })
    })
    for (;;) {
      this.items = (await askDesktop('downloads.watch', { waitForOne: !this.items.length })).downloads
      await new Promise((resolve) => setTimeout(resolve, refreshMs))
    }
  }

  start(request: DownloadRequest): void {
    askDesktop('downloads.start', request).then(
      ({ saved }) => saved && this.#notices?.good(t.downloadSaved(saved)),
      (error: unknown) => this.#notices?.bad(t.downloadFailed, error),
    )
  }

  cancel(id: string): void {
    void askDesktop('downloads.cancel', { id })
  }
}

export const downloads = new Downloads()
