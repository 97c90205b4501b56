import { expect } from 'vitest'
import { type Ended, runCli } from '../../../cli/testing/run-cli.ts'
import type { Hosts } from '../training/hosts.ts'
import { type Files, parseReport, Project, type Report, reportScript } from './project.ts'

/** A project, and how its author installs and uses it. Commands are for `Project.shell`. */
export interface Layout {
  files: Files
  /** Generates further files, such as a lock. */
  prepare?: string
  install: string
  /** The options of `submarine run` that correspond to `install`. */
  options?: string[]
  /** The file that `submarine run` must name. */
  chosen?: string
  /** A command that uses the project, and its output. */
  check?: [command: string, output: string]
  /** A package that shows that the layout tests what it should, as NAME==VERSION. */
  has?: string
}

/** Compares the packages of a task with those that a project's own tool installs on this machine. */
export class Comparison {
  readonly #hosts: Pick<Hosts, 'directory' | 'env'>
  readonly #image: string
  readonly #toolEnv: Record<string, string>

  /** `toolEnv` is for `Project.create`. Its PYTHON must have the same minor version as the image's. */
  constructor(hosts: Pick<Hosts, 'directory' | 'env'>, image: string, toolEnv: Record<string, string> = {}) {
    this.#hosts = hosts
    this.#image = image
    this.#toolEnv = toolEnv
  }

  async create({ files, prepare }: Pick<Layout, 'files' | 'prepare'>): Promise<Project> {
    const project = await Project.create(this.#hosts.directory, files, this.#toolEnv)
    if (prepare) await project.shell(prepare)
    return project
  }

  /** Runs a CLI command in the project's directory. It may fail. */
  attempt(project: Project, ...args: string[]): Promise<Ended> {
    return runCli(args, { env: this.#hosts.env, cwd: project.directory })
  }

  /** Runs a CLI command in the project's directory, and expects it to succeed. */
  async cli(project: Project, ...args: string[]): Promise<Ended> {
    const ended = await this.attempt(project, ...args)
    expect(ended.code, ended.stderr + ended.stdout).toBe(0)
    return ended
  }

  /** Runs `submarine run` with the image, and returns the task's stdout. */
  async run(project: Project, ...args: string[]): Promise<string> {
    return (await this.cli(project, 'run', '--image', this.#image, ...args)).stdout.trim()
  }

  /** Expects a task to get exactly what a fresh installation has. Returns that. */
  async expectEqual(project: Project, layout: Omit<Layout, 'files'>): Promise<Report> {
    const { install, options = [], chosen = '', check: [check, output] = ['', ''], has } = layout
    const expected = await project.installOutside(install, check)
    expect(expected.printed).toBe(output)
    if (has) expect(expected.packages).toContain(has)
    const command = ['sh', '-ec', `python -c "$1"; ${check}`, 'sh', reportScript]
    const { stdout, stderr } = await this.cli(
      project,
      'run',
      '--image',
      this.#image,
      ...options,
      '--',
      ...command,
    )
    const actual = parseReport(stdout)
    // An interpreter from conda-forge is a conda environment, but only a conda file says what that must contain.
    expect(expected.conda.length ? actual : { ...actual, conda: [] }, stderr).toEqual(expected)
    expect(stderr).toContain(chosen)
    return expected
  }

  /** Creates the project of a layout, and calls `expectEqual`. */
  async verify(layout: Layout): Promise<Project> {
    const project = await this.create(layout)
    await this.expectEqual(project, layout)
    return project
  }
}
