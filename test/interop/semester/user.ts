// A user at the command line.
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { type Experiment, isFinal } from '../../../contract/index.ts'

export const slow = { timeout: 900_000, interval: 2000 }

/** Splits a command line into words. Single quotes group them, as in a shell. */
const wordsOf = (line: string) =>
  Array.from(line.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word)

export class User {
  readonly name: string
  readonly #options: { env: Record<string, string>; cwd: string }

  constructor(name: string, directory: string) {
    const HOME = path.join(directory, name)
    this.name = name
    this.#options = {
      env: { HOME, SUBMARINE_CONFIG: `${HOME}.json`, SUBMARINE_PATIENCE_SECONDS: '120' },
      cwd: path.join(directory, 'project'),
    }
  }

  /** Runs `submarine LINE` in the project, and returns its trimmed stdout. Throws if it fails. */
  async cli(line: string, input = ''): Promise<string> {
    const { code, stdout, stderr } = await runCli(wordsOf(line), { ...this.#options, input })
    if (code !== 0)
      throw new Error(`${this.name}: submarine ${line} exited with ${code}:\n${stdout}${stderr}`)
    return stdout.trim()
  }

  async json<T>(line: string): Promise<T> {
    return JSON.parse(await this.cli(`${line} -o json`)) as T
  }

  async list<T>(line: string): Promise<T[]> {
    return (await this.json<{ items: T[] }>(line)).items
  }

  job(id: string): Promise<Experiment> {
    return this.json(`experiment get ${id}`)
  }

  ended(id: string): Promise<Experiment> {
    return this.#until(id, 'end', ({ state }) => isFinal(state))
  }

  succeeded(id: string): Promise<Experiment> {
    return this.#until(id, 'succeed', ({ state }) => state === 'Succeeded')
  }

  /** Waits until a running job has printed a text. */
  printed(id: string, text: string): Promise<Experiment> {
    const check = async ({ state }: Experiment) =>
      state === 'Running' && (await this.cli(`logs ${id}`)).includes(text)
    return this.#until(id, `print "${text}"`, check)
  }

  /** Throws an error with the job's reason and log if it ends first. */
  async #until(id: string, goal: string, check: (job: Experiment) => unknown): Promise<Experiment> {
    for (const deadline = performance.now() + slow.timeout; ; await delay(slow.interval)) {
      const job = await this.job(id)
      if (await check(job)) return job
      if (!isFinal(job.state) && performance.now() < deadline) continue
      const log = await this.cli(`logs ${id} --tail 40`).catch(String)
      throw new Error(`${job.name} did not ${goal}:\n${await this.cli(`experiment get ${id}`)}\n${log}`)
    }
  }
}
