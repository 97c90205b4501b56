// Generates jobs whose tasks write, replace, rename and delete files, and runs the same steps in plain directories.
import { execFileSync } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import path from 'node:path'
import * as fc from 'fast-check'
import { isBelow, parentOf } from '../../../contract/trees/path.ts'

/** A shell command that one task runs in the directory `out`. */
export interface FileStep {
  readonly task: number
  readonly command: string
}

export interface FileJob {
  readonly kind: 'array' | 'ranks'
  readonly tasks: number
  /** The steps of each attempt, in the order in which they run. */
  readonly attempts: readonly (readonly FileStep[])[]
}

/** Prints each file below the working directory with its content. */
export const listFiles = "find . -type f -exec grep -H '' {} + | LC_ALL=C sort"

const paths = ['a', 'b', 'c', 'd', 'd/a', 'd/b', 'd/c', 'd/e', 'd/e/a', 'd/e/b', 'e', 'e/a', 'e/b', 'e/c']

const move = fc.record({
  task: fc.nat(3),
  action: fc.constantFrom('write', 'write', 'write same', 'rename', 'rename', 'delete'),
  from: fc.nat(50),
  to: fc.constantFrom(...paths),
})
type Move = typeof move extends fc.Arbitrary<infer T> ? T : never

/**
 * Returns jobs of three attempts. A task removes only what it would also find on a shared disk. With `mayOverwrite`, it
 * can write other content to a file of another task.
 */
export const fileJobs = (
  kind: FileJob['kind'],
  tasks: number,
  mayOverwrite = kind === 'ranks',
): fc.Arbitrary<FileJob> =>
  fc
    .array(fc.array(move, { minLength: 2 + 2 * tasks, maxLength: 4 + 3 * tasks }), {
      minLength: 3,
      maxLength: 3,
    })
    .map((moves) => ({ kind, tasks, attempts: new Planner(kind, tasks, mayOverwrite).plan(moves) }))

const overlaps = (a: string, b: string) => a === b || isBelow(a, b) || isBelow(b, a)

interface Change {
  readonly task: number
  readonly path: string
  readonly wasDirectory?: boolean
}

/** Turns random moves into steps, and drops those that make no sense. */
class Planner {
  readonly #kind: FileJob['kind']
  readonly #tasks: number
  readonly #mayOverwrite: boolean
  /** The files of the shared directory, and their content. */
  readonly #files = new Map<string, string>()
  /** The changes that other tasks cannot see yet. */
  #unseen: Change[] = []
  #writes = 0

  constructor(kind: FileJob['kind'], tasks: number, mayOverwrite: boolean) {
    this.#mayOverwrite = mayOverwrite
    this.#kind = kind
    this.#tasks = tasks
  }

  plan(attempts: readonly Move[][]): FileStep[][] {
    return attempts.map((moves) => {
      if (this.#kind === 'ranks') this.#unseen = []
      return moves.flatMap((one) => {
        const task = one.task % this.#tasks
        const command = this.#commandFor({ ...one, task })
        return command ? [{ task, command }] : []
      })
    })
  }

  #commandFor({ task, action, from, to }: Move): string | undefined {
    const ofPeers = this.#unseen.filter((one) => one.task !== task)
    const isPrivate = (at: string) => !ofPeers.some((one) => overlaps(one.path, at))
    const removable = paths.filter((at) => this.#below(at).length && isPrivate(at))
    const source = removable[from % removable.length]
    if (action === 'delete') return source && this.#remove(task, source)
    const isRename = action === 'rename'
    if (isRename && (!source || overlaps(source, to))) return undefined
    // A task may replace a peer's file, or write into a directory that a peer has renamed or deleted.
    const isFile = !isRename || this.#files.has(source ?? '')
    const mayShare = ({ path: at, wasDirectory }: Change) =>
      wasDirectory ? isBelow(to, at) : at === to && isFile
    if (!ofPeers.every((one) => !overlaps(one.path, to) || mayShare(one))) return undefined
    // A file that is renamed and renamed back looks like one that was only changed by chmod, so the peer's write wins.
    const hasChanged = this.#unseen.some((one) => one.task === task && overlaps(one.path, to))
    if (isRename && hasChanged && !isPrivate(to)) return undefined
    const content = action === 'write same' ? 'same' : `${task}-${++this.#writes}`
    if (!this.#mayOverwrite && !isPrivate(to) && (this.#files.get(to) ?? content) !== content)
      return undefined
    const obstacles = [...this.#files.keys()].filter((at) => isBelow(to, at))
    if (this.#below(to).length && !(isFile && this.#files.has(to))) obstacles.push(to)
    if (!obstacles.every(isPrivate)) return undefined
    const commands = obstacles.map((at) => this.#remove(task, at))
    // An empty directory may be left at the target.
    commands.push(`mkdir -p ./${parentOf(to)}`, `{ [ -f ${to} ] || rm -rf ${to}; }`)
    const added = isRename && source ? this.#below(source).map((at) => to + at.slice(source.length)) : [to]
    if (isRename && source) this.#remove(task, source)
    for (const at of added) this.#files.set(at, content)
    this.#unseen.push(...[to, ...added].map((at) => ({ task, path: at })))
    return [...commands, isRename ? `mv -T ${source} ${to}` : `echo ${content} > ${to}`].join(' && ')
  }

  #below(at: string): string[] {
    return [...this.#files.keys()].filter((file) => file === at || isBelow(file, at))
  }

  #remove(task: number, at: string): string {
    this.#unseen.push({ task, path: at, wasDirectory: !this.#files.has(at) })
    for (const file of this.#below(at)) {
      this.#files.delete(file)
      this.#unseen.push({ task, path: file })
    }
    return `rm -r ${at}`
  }
}

/** Runs steps with sh(1) in a new directory below `parent`, and returns the output of `listFiles`. */
export function inPlainDirectory(parent: string, steps: readonly FileStep[]): string {
  const script = [...steps.map(({ command }) => `{ ${command}; } || exit 1`), listFiles].join('\n')
  return execFileSync('sh', ['-c', script], {
    cwd: mkdtempSync(path.join(parent, 'plain-')),
    encoding: 'utf8',
  })
}

/** Returns the files that a task must find at the start of an attempt, counted from 0. */
export function filesAtStart(parent: string, job: FileJob, attempt: number, task: number): string {
  const steps = job.attempts.slice(0, attempt).flat()
  return inPlainDirectory(parent, job.kind === 'ranks' ? steps : steps.filter((step) => step.task === task))
}

/** Returns whether tasks of an array end with different content at one path. */
export function hasConflict(parent: string, job: FileJob): boolean {
  if (job.kind === 'ranks') return false
  const listings = Array.from({ length: job.tasks }, (_, task) => filesAtStart(parent, job, Infinity, task))
  const lines = [...new Set(listings.flatMap((listing) => listing.split('\n').filter(Boolean)))]
  return new Set(lines.map((line) => line.split(':')[0])).size < lines.length
}
