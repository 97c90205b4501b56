// Planted bugs. They are patches in the format of test/raft-simulation/mutations.
import { readdirSync, readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { applyPatch, type Mutation, parseMutation } from '../raft-simulation/mutation.ts'

const root = path.resolve(import.meta.dirname, '../..')
const directory = path.join(import.meta.dirname, 'mutations')

/** Returns the planted bugs, sorted by name. */
export const readMutations = (): Mutation[] =>
  readdirSync(directory)
    .sort()
    .map((name) =>
      parseMutation(path.basename(name, '.patch'), readFileSync(path.join(directory, name), 'utf8')),
    )

/** Returns the patched sources by URL. Throws if the patch no longer applies. */
export const mutate = ({ name, files }: Mutation): Map<string, string> =>
  new Map(
    files.map((file) => {
      const at = path.join(root, file.path)
      return [pathToFileURL(at).href, applyPatch(name, file, readFileSync(at, 'utf8'))]
    }),
  )

/** Makes this process load the product with a bug. No file is changed. */
export function plant(mutation: Mutation): void {
  const sources = mutate(mutation)
  registerHooks({
    load(url, context, next) {
      const source = sources.get(url)
      return source === undefined ? next(url, context) : { ...next(url, context), source }
    },
  })
}
