// The digests and losses that a job has printed, and their comparison with the data that the cluster returns.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect } from 'vitest'
import type { Run } from '../../../contract/tracking/run.ts'
import { exec } from '../serving/cluster.ts'
import type { User } from './user.ts'

/** The SHA-256 of each path. */
type Digests = Record<string, string>

/** A shell command that prints the digests of the files in `out`. */
export const printDigests = 'find out -type f -exec sha256sum {} +'

/** Reads the lines that have the format of `sha256sum`. */
export const digestsIn = (text: string): Digests =>
  Object.fromEntries(
    Array.from(text.matchAll(/^([0-9a-f]{64}) {2}(\S+)$/gm), ([, digest = '', file = '']) => [file, digest]),
  )

/** Calls `download` with a temporary directory, and returns the digests of its directory `out`. */
export async function digestsOf(download: (directory: string) => Promise<unknown>): Promise<Digests> {
  const cwd = await mkdtemp(path.join(tmpdir(), 'semester-download-'))
  try {
    await download(cwd)
    return digestsIn((await exec('sh', ['-c', printDigests], { cwd })).stdout)
  } finally {
    await rm(cwd, { recursive: true })
  }
}

export class Ledger {
  /** The ID of the job. */
  readonly job: string
  readonly #project: string
  readonly #logs = new Map<number, string>()
  readonly #deleted = new Set<string>()

  /** `project` is the full name of a project that has only this job's run. */
  constructor(job: string, project: string) {
    this.job = job
    this.#project = project
  }

  /** Adds the log of an attempt, as far as it goes. */
  async record(user: User, attempt: number): Promise<void> {
    this.#logs.set(attempt, await user.cli(`logs ${this.job} --attempt ${attempt}`))
  }

  /** Notes that a file was deleted on purpose. */
  recordDeletion(file: string): void {
    this.#deleted.add(file)
  }

  /** Returns the files that must exist below a directory. Throws if the job has printed none. */
  files(directory = 'out'): Digests {
    const files = Object.entries(digestsIn(this.#text)).filter(
      ([file]) => file.startsWith(`${directory}/`) && !this.#deleted.has(file),
    )
    if (!files.length) throw new Error(`${this.job} has printed no digests for ${directory}:\n${this.#text}`)
    return Object.fromEntries(files)
  }

  /** Pairs of a step and its loss, in the order of training. */
  get losses(): number[][] {
    return Array.from(this.#text.matchAll(/^step (\d+) loss (\S+)$/gm), (match) => match.slice(1).map(Number))
  }

  /** The answers of the final model, which the job has computed. */
  get answers(): { inputs: string[]; predictions: unknown } {
    return JSON.parse(/^answers (.*)$/m.exec(this.#text)?.[1] ?? '') as Ledger['answers']
  }

  /** Expects a user to get exactly the recorded files and losses, and the recorded logs. */
  async verify(user: User): Promise<void> {
    const download = (to: string) => user.cli(`experiment download ${this.job} out --to '${to}'`)
    expect(await digestsOf(download)).toEqual(this.files())
    for (const [attempt, log] of this.#logs)
      expect(await user.cli(`logs ${this.job} --attempt ${attempt}`)).toContain(log)
    const runs = await user.list<Run>(`runs list --project ${this.#project}`)
    expect(runs).toHaveLength(1)
    const csv = await user.cli(`runs export ${runs[0]?.id} loss`)
    const [head = [], ...rows] = csv.split(/\r?\n/).map((line) => line.split(','))
    const points = rows.map((row) => ['step', 'value'].map((column) => Number(row[head.indexOf(column)])))
    expect(points).toEqual(this.losses)
  }

  get #text(): string {
    return [...this.#logs.values()].join('\n')
  }
}
