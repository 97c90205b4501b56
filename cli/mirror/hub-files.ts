import { ProblemError } from '../../contract/api/problem.ts'
import { type HubFile, HubRepository } from '../../contract/hub/repository.ts'
import { selectFiles } from '../../contract/hub/selection.ts'
import { isInside } from '../../contract/grammar/text.ts'
import { hubDirectory, HubName, HubSnapshot, parseHubAddress } from '../../contract/mirror/content.ts'
import { defaultHub } from '../../contract/serving/hub.ts'
import { encodeName, nameOf } from '../../contract/trees/path.ts'
import { hubToken } from '../connection/hub-import.ts'
import { UsageError } from '../failure.ts'
import { plain } from '../output/table.ts'
import type { Collection } from './collection.ts'

/** Adds the files of hf://[datasets/]ORG/NAME[@REVISION][/PATH] that the mirror lacks. */
export async function addHubFiles(collection: Collection, text: string, isMiss = false): Promise<void> {
  const { terminal, dispatcher, inventory, snapshots } = collection
  const { type, name: given, revision, path: pattern } = parseHubAddress(text)
  if (!HubName.safeParse(given).success)
    throw new UsageError(`${plain(text)} is not valid.`, 'Use hf://[datasets/]ORG/NAME[@REVISION][/PATH].')
  const url = (terminal.env.HF_ENDPOINT || defaultHub).replace(/\/$/, '')
  const token = await hubToken(terminal)
  const onRateLimit = (ms: number) => terminal.err(`Waiting ${ms / 1000} s for the hub's rate limit …\n`)
  const open = (name: string) =>
    new HubRepository(
      { url, dispatcher, retryMs: 1000, onRateLimit },
      name,
      token,
      new AbortController().signal,
      type,
    )
  const { name, ...about } = await open(given)
    .describe(revision ?? 'main')
    .catch(forThisComputer)
  // Another user may have chosen the name, and may receive the file.
  if (isMiss && about.private)
    throw new UsageError(
      `${name} is gated or private.`,
      `To download it with your token, run \`submarine mirror add ${text}\`.`,
    )
  const hub = open(name)

  // One more file must not move `main` to a commit of which the mirror has nothing else.
  const root = hubDirectory({ type, name, commit: '' })
  const commits = [...inventory.keys()]
    .filter((at) => at.startsWith(root))
    .map((at) => at.slice(root.length, root.length + 40))
  const earlier = pattern && !revision && !commits.includes(about.commit) ? commits[0] : undefined
  const { commit, files: all } = await hub.list(earlier ?? about.commit)
  if (!all.every((file) => isInside(file.path))) throw new Error(`${name} has invalid file names.`)
  const isDataset = type === 'dataset'
  const chosen =
    isDataset && !pattern ? all : selectFiles(all, `${isDataset ? 'datasets/' : ''}${name}`, pattern).files
  // `load_dataset` reads the splits from the README.
  const files = new Set([...chosen, ...all.filter((file) => isDataset && file.path === 'README.md')])
  const pathOf = (file: HubFile) => `${root}${commit}/${encodeName(file.path)}`
  const missing = [...files].filter((file) => !inventory.has(pathOf(file)))
  const [largest] = missing.toSorted((a, b) => b.size - a.size)
  // The cache must not give a gated file to a user who has lost access.
  if (largest && about.private) await hub.checkAccess(commit, largest)
  for (const file of missing) {
    const read = (start: number) => hub.read(commit, file, start)
    collection.files.set(pathOf(file), {
      name: file.path,
      bytes: file.size,
      checksum: file.lfs?.oid ?? file.oid,
      read,
    })
  }

  // Older code asks for `bert-base-uncased`, which the hub redirects.
  const short = await open(nameOf(name))
    .describe('main')
    .catch(() => undefined)
  const at = snapshots.findIndex((one) => hubDirectory(one) === root + commit)
  const [before] = at < 0 ? [] : snapshots.splice(at, 1)
  const aliases = [...(before?.aliases ?? []), given, short?.name === name ? nameOf(name) : name]
  const refs = [...(before?.refs ?? []), earlier ?? revision ?? 'main']
  const snapshot = {
    ...about,
    type,
    name,
    commit,
    aliases: [...new Set(aliases)].filter((alias) => alias !== name),
    refs: [...new Set(refs)].filter((ref) => !commit.startsWith(ref)),
    omitted: all.filter((file) => !collection.files.has(pathOf(file))).map((file) => file.path),
  }
  snapshots.push(HubSnapshot.parse(snapshot))
  if (about.private)
    terminal.err(`${name} is gated or private. The cluster serves it only to the user who imports it.\n`)
}

/** The client's message for an unreachable hub is about an agent. */
function forThisComputer(error: unknown): never {
  if (!(error instanceof ProblemError) || error.code !== 'hub_failed') throw error
  throw new ProblemError('hub_failed', error.message.replace('The agent', 'This computer'), {
    hint: 'Check HF_ENDPOINT and HTTPS_PROXY. Without internet access, run `submarine mirror request`, and take its file to a connected computer.',
  })
}
