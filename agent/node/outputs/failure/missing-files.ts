// Explains a file or module that exists on the user's computer, but not in the task.
import { constants } from 'node:fs'
import { lstat, open } from 'node:fs/promises'
import path from 'node:path'
import { parseUntrustedJson } from '../../../../contract/api/untrusted-json.ts'
import { type ExperimentSpec, isWithin } from '../../../../contract/index.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import {
  maxSkippedPaths,
  SkippedPath,
  skippedRecordPath,
} from '../../../../contract/workload/skipped-paths.ts'
import { absent } from '../../host/files.ts'
import { ownModules } from './package-names.ts'

/** The facts about a task's upload that explain a missing file. */
export interface Upload {
  readonly skipped: readonly SkippedPath[]
  /** The directories in the task at which a relative path may start. */
  readonly workdirs: readonly string[]
  /** The targets of mounts, whose files do not come from the upload. */
  readonly mounts: readonly string[]
}

const maxRecordBytes = 2 << 20
const missing =
  /No such file|NotFound|not found|(?:not|n't) (?:exist|open|find|cd)|(?:unable|failed) to (?:open|find)|Error opening/i

/** Reads the record in the code of a task that has ended. Throws if the record is not valid. */
export async function readUpload(directory: string, spec: ExperimentSpec, role: string): Promise<Upload> {
  const { command = [], workdir = '/code' } = spec.roles[role] ?? {}
  const entered = /\bcd ([\w./-]{1,200})/.exec(command.join(' '))?.[1] ?? '.'
  const mounts = [spec.inputs, spec.mounts, spec.volumes, spec.datasets, spec.models]
  return {
    skipped: await readSkipped(path.join(directory, skippedRecordPath)),
    workdirs: [entered, '.'].map((one) => path.posix.resolve('/code', workdir, one)),
    mounts: mounts.flatMap((list) => list?.map(({ target }) => target) ?? []),
  }
}

/** The task may have replaced the record or its directory with a symlink. */
async function readSkipped(file: string): Promise<SkippedPath[]> {
  if (!(await lstat(path.dirname(file)).catch(absent))?.isDirectory()) return []
  const stats = await lstat(file).catch(absent)
  if (!stats?.isFile() || stats.size > maxRecordBytes) return []
  await using handle = await open(file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  const { buffer } = await handle.read(Buffer.alloc(stats.size))
  return SkippedPath.array().parse(parseUntrustedJson(buffer.toString(), 10 * maxSkippedPaths))
}

/** Returns advice if the error names a path or module that the upload left out. */
export async function skippedHint(
  error: string,
  upload: () => Promise<Upload>,
): Promise<Message | undefined> {
  const module =
    /No module named '?([\w.]{1,100})/.exec(error)?.[1] ??
    /cannot import name '(\w+)' from [a-z ]*'([\w.]+)'/.exec(error)?.slice(1).reverse().join('.')
  if (!module && !missing.test(error)) return undefined
  const { skipped, workdirs, mounts } = await upload()
  if (module) {
    const found = skipped.find((one) => isModule(one, module))
    return found && adviceFor(found, found.path)
  }
  const byPath = new Map(skipped.map((one) => [`/code/${one.path.replace(/\/$/, '')}`, one]))
  for (const file of pathsIn(error).flatMap((word) => workdirs.map((from) => path.posix.resolve(from, word))))
    for (let at = file; at !== '/'; at = path.posix.dirname(at)) {
      const found = byPath.get(at)
      if (found && !mounts.some((target) => isWithin(file, target)))
        return adviceFor(found, at === file ? found.path : file.slice('/code/'.length))
    }
  const isOutside = (word: string) =>
    workdirs.every(
      (from) => ![...mounts, '/code'].some((one) => isWithin(path.posix.resolve(from, word), one)),
    )
  const outside = pathsIn(error).find(
    (word) => /^(\/code\/(.*\/)?|\.\/)?\.\.\//.test(word) && isOutside(word),
  )
  return outside ? message('hint.outside_upload', { path: shown(outside) }) : undefined
}

/** A plain word, as in "column 'data' not found", counts only in an error about a file. */
function pathsIn(error: string): string[] {
  const quoted = [...error.matchAll(/(?<!\w)['"‘]([^'"’]+)/g)].map(([, text = '']) => text)
  const words = error.split(/[\s'"‘’`:,;=()[\]]+/).map((word) => word.replace(/\.$/, ''))
  const isAboutFile = /file|directory|path|can't cd/i.test(error)
  // The first word is the exception or the program, such as `env`.
  return [...quoted, ...words.slice(1)].filter(
    (word) => word.length <= 300 && (isAboutFile || /[/.]/.test(word)),
  )
}

/** Directories of data often have the name of a public package, such as `wandb/` and `datasets/`. */
function isModule({ path: at, why, isPackage }: SkippedPath, module: string): boolean {
  const endsIn = (suffix: string) => `/${at}`.endsWith(`/${module.replaceAll('.', '/')}${suffix}`)
  const isOwn = isPackage ?? (module.includes('.') || ownModules.test(module))
  return why === 'ignored' && (endsIn('.py') || (isOwn && endsIn('/')))
}

const shown = (text: string) => text.slice(0, 300).replaceAll(/\p{C}/gu, '?')

function adviceFor({ path: at, why, rule }: SkippedPath, wanted: string): Message {
  // `!data/` alone would leave out the files that another rule matches, such as `*.csv`.
  const lineFor = (one: string) =>
    `!/${shown(one)
      .replaceAll(/[*?[\]\\]/g, '\\$&')
      .replace(/\/$/, '/**')}`
  if (why !== 'ignored') return message(`hint.skipped_${why}`, { path: shown(at) })
  return message('hint.skipped_ignored', {
    path: shown(at),
    rule: rule ? shown(rule) : null,
    line: lineFor(wanted),
    whole: wanted === at ? null : lineFor(at),
  })
}

/** Returns advice if a missing path has a drive letter or backslashes. Escapes such as a final `\n` do not count. */
export function windowsPathHint(error: string): Message | undefined {
  if (!missing.test(error) || !/file|directory|path/i.test(error)) return undefined
  if (/[\s'"‘/][A-Za-z]:[\\/]/.test(error)) return message('hint.drive_letter')
  const separator = /[\p{L}\d_.]\\(?:\\|(?![nrt]\b|x[\da-f]{2}|u[\da-f]{4}|\d{3}))[\p{L}\d_]/u
  return separator.test(error) ? message('hint.backslashes') : undefined
}
