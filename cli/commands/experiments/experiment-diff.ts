import type { Command } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import type { Experiment } from '../../../contract/api/objects.ts'
import { codeTask } from '../../../contract/api/routes/files.ts'
import { filePatch, type FileVersion, patchLimits } from '../../../contract/trees/patch.ts'
import { isBelow } from '../../../contract/trees/path.ts'
import { ifMissing, UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { ProgressLine } from '../../output/progress.ts'
import { plain } from '../../output/table.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { listOutputs } from '../../transfer/list-outputs.ts'
import { recordDirectory, recordsOf } from './job-records.ts'
import { findExperiment } from './resolve.ts'

interface File {
  /** Equal for equal content. */
  readonly identity: string
  readonly mode: number
  readonly bytes: number
  readonly read: () => Promise<Uint8Array>
}

/** Adds `experiment diff`. */
export function diffVerb(experiment: Command, tool: Tool): void {
  const { terminal } = tool
  verb(
    experiment,
    'diff <id>',
    "Compare an experiment's code with its git commit, or two experiments\n\nWith one experiment, shows its uncommitted changes and untracked files. With two, shows how the code, the packages and the spec of the second differ from the first. Requires permission to run them.",
  )
    .argument('[other]', 'Experiment ID or name to compare with')
    .action((id: string, other: string | undefined, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const found = await findExperiment(client, id)
        if (other !== undefined) {
          const second = await findExperiment(client, other)
          const diff = await difference(terminal, client, found, second)
          return print(terminal, options.output, { from: found.id, to: second.id, diff }, () => diff)
        }
        const git = found.spec.code?.git
        const diff = git?.dirty ? await readDiff(client, found.id) : ''
        const changes = git?.dirty ? 'uncommitted changes' : 'no recorded changes'
        const rest = git?.dirty && !diff ? ' that were not recorded' : ''
        if (!git) terminal.err(`The code of ${found.id} was not uploaded from a git repository.\n`)
        else terminal.err(`Commit ${plain(git.commit)}, with ${changes}${rest}\n`)
        print(terminal, options.output, { git: git ?? null, diff }, () => diff)
      }),
    )
}

async function readDiff(client: Client, experiment: string): Promise<string> {
  const response = await client.raw('experiments.code_diff', { params: { experiment } }).catch(ifMissing)
  return response?.text() ?? ''
}

async function difference(
  terminal: Terminal,
  client: Client,
  from: Experiment,
  to: Experiment,
): Promise<string> {
  if (from.id === to.id)
    throw new UsageError(
      `Both arguments mean ${from.id}.`,
      'A name means its newest experiment. Use IDs for older ones.',
    )
  const hasSameCode = from.spec.code?.upload === to.spec.code?.upload
  const before = await filesOf(terminal, client, from, !hasSameCode)
  const after = await filesOf(terminal, client, to, !hasSameCode)
  const changed = [...new Set([...before.keys(), ...after.keys()])]
    .filter((path) => before.get(path)?.identity !== after.get(path)?.identity)
    .sort()
  let budget: number = patchLimits.totalBytes
  const read = async (file: File | undefined): Promise<FileVersion | undefined> => {
    const fits = !!file && file.bytes <= Math.min(budget, patchLimits.fileBytes)
    if (fits) budget -= file.bytes
    return file && { mode: file.mode, content: fits ? await file.read() : undefined }
  }
  const progress = new ProgressLine(terminal, 'Comparing')
  let diff = ''
  try {
    for (const [at, path] of changed.entries()) {
      progress.status(`${at} of ${changed.length} files`)
      diff += filePatch(path, await read(before.get(path)), await read(after.get(path)))
    }
  } finally {
    progress.clear()
  }
  if (!diff) terminal.err(`No differences between ${from.id} and ${to.id} were found.\n`)
  return diff
}

function textFile(text: string): File {
  const content = Buffer.from(text)
  return { identity: text, mode: 0o644, bytes: content.length, read: async () => content }
}

async function filesOf(terminal: Terminal, client: Client, job: Experiment, withCode: boolean) {
  const files = new Map<string, File>()
  for (const [path, text] of await recordsOf(terminal, client, job)) files.set(path, textFile(text))
  if (!withCode || !job.spec.code) return files
  const where = { experiment: job.id, task: codeTask }
  const { items } = await listOutputs(client, where, { list: 'all' })
  for (const { path, type, mode, bytes, sha256, target } of items) {
    if (type === 'directory' || isBelow(path, recordDirectory)) continue
    const read = async () =>
      (await client.raw('experiments.artifact', { params: { ...where, path } })).bytes()
    const identity = `${sha256} ${mode & 0o100}`
    files.set(path, type === 'file' ? { identity, mode, bytes, read } : textFile(`Symlink to ${target}\n`))
  }
  return files
}
