import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { message } from '../../../contract/messages/hosts.ts'
import { type Bundles, findBundles, HostError, openBundles } from '../../../onboarding/index.ts'

/** Returns a loader for the bundles shipped with the app. Each directory must also contain `submarine-release.pub`. */
export function bundlesIn(folders: readonly string[]): () => Promise<Bundles> {
  let opened: Promise<Bundles> | undefined
  return async () => {
    const files = await findBundles(folders)
    if (files.size === 0) return new Map()
    return (opened ??= openBundles(files.values(), keyBeside).catch((error: unknown) => {
      opened = undefined
      throw error
    }))
  }
}

const keyBeside = (file: string): Promise<string> =>
  readFile(path.join(path.dirname(file), 'submarine-release.pub'), 'utf8').catch((cause: unknown) => {
    throw new HostError('bundle_not_signed', message('bundle.noKey', { file }), { cause })
  })
