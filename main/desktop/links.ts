import { ProblemError } from '../../contract/api/problem.ts'
import type { HandlersOf } from '../bridge/serve.ts'

export interface LinkOpener {
  /** Shows the whole address and asks whether to open it. */
  confirmLink(url: string): Promise<boolean>
  openLink(url: string): Promise<void>
}

/** Returns the handler that opens an HTTPS link in the browser, after a confirmation. Other schemes can start programs. */
export function linkHandlers(opener: LinkOpener): HandlersOf<'links'> {
  let isAsking = false
  return {
    'links.open': async ({ url: address }) => {
      const url = URL.parse(address)
      if (url?.protocol !== 'https:' || url.username || url.password)
        throw new ProblemError(
          'forbidden',
          `Only HTTPS links without a user name can be opened: ${address}`,
          { hint: '' },
        )
      // Electron has no pop-up blocker.
      if (isAsking) return { opened: false }
      isAsking = true
      const opened = await opener.confirmLink(url.href).finally(() => (isAsking = false))
      if (opened) await opener.openLink(url.href)
      return { opened }
    },
  }
}
