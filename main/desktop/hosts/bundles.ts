import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { message } from '../../../contract/messages/hosts.ts'
import {
  type Bundle,
  findBundles,
  type Host,
  HostError,
  openBundle,
  platformOn,
} from '../../../onboarding/index.ts'

export interface Bundles {
  /** Returns the platforms that have a bundle, such as `linux-x64`. */
  platforms(): Promise<string[]>
  /** Returns the verified bundle for this host. Throws HostError. */
  for(host: Host): Promise<Bundle>
}

/** Returns the bundles shipped with the app. Each directory must also contain `submarine-release.pub`. */
export function bundlesIn(folders: readonly string[]): Bundles {
  const opened = new Map<string, Promise<Bundle>>()
  const open = (file: string): Promise<Bundle> => {
    const known = opened.get(file)
    if (known) return known
    const opening = keyBeside(file).then((key) => openBundle(file, [key]))
    opened.set(file, opening)
    // Do not cache failures.
    opening.catch(() => opened.delete(file))
    return opening
  }
  return {
    platforms: async () => [...(await findBundles(folders)).keys()],
    for: async (host) => {
      const platform = await platformOn(host)
      const file = (await findBundles(folders)).get(platform)
      if (file) return open(file)
      throw new HostError('bundle_unreadable', message('bundle.missing', { platform }))
    },
  }
}

const keyBeside = (file: string): Promise<string> =>
  readFile(path.join(path.dirname(file), 'submarine-release.pub'), 'utf8').catch((cause: unknown) => {
    throw new HostError('bundle_not_signed', message('bundle.noKey', { file }), { cause })
  })
