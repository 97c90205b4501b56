import type { DesktopApi } from './contract.ts'
import { channelNames, type ChannelName } from './names.ts'

/** Returns one function per channel, so that the page cannot choose a channel name. */
export function makeDesktopApi(
  invoke: (channel: string, argument: unknown) => Promise<unknown>,
  pathOf: (file: File) => string,
): DesktopApi {
  const api: Partial<Record<ChannelName, (argument: unknown) => Promise<unknown>>> = {}
  for (const name of channelNames) api[name] = (argument) => invoke(name, argument)
  // The page cannot name a path itself.
  api['uploads.gitRules'] = (argument) => {
    const { file, up } = argument as { file: File; up: number }
    return invoke('uploads.gitRules', { file: pathOf(file), up })
  }
  return api as DesktopApi
}
