// A double of Electron's sessions: each partition is an incognito context of Chromium.
import type { BrowserContext } from 'playwright'

type Filter = (details: { url: string }, done: (answer: { cancel: boolean }) => void) => void

class Session {
  context: Promise<BrowserContext> | undefined
  filter: Filter = (_, done) => done({ cancel: false })
  readonly webRequest = { onBeforeRequest: (filter: Filter) => void (this.filter = filter) }
  setPermissionRequestHandler = () => undefined
  setPermissionCheckHandler = () => undefined
  setDevicePermissionHandler = () => undefined
  clearData = async () => (await this.context)?.clearCookies()
}

const partitions = new Map<string, Session>()
export const session = {
  defaultSession: new Session(),
  fromPartition(name: string): Session {
    if (!partitions.has(name)) partitions.set(name, new Session())
    return partitions.get(name)!
  },
}
