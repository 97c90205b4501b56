// Reads a kernel from the files that a project already has.
import { existsSync } from 'node:fs'
import { realpath } from 'node:fs/promises'
import path from 'node:path'
import type { Command } from 'commander'
import { limits } from '../../contract/api/limits.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import {
  checkDefinition,
  type Definition,
  parseDefinition,
  requirementLines,
} from '../../contract/kernels/definition.ts'
import { countPackages, type Kernel } from '../../contract/kernels/kernel.ts'
import { UsageError } from '../failure.ts'
import { readInputFile } from '../input-file.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'
import { dependenciesIn, unsupportedSource } from './pyproject.ts'

const projectFiles = ['environment.yml', 'environment.yaml', 'pyproject.toml', 'requirements.txt']

export interface KernelOptions {
  kernel?: string | false
}

export const kernelOptions = (command: Command): Command =>
  command
    .option(
      '--kernel <file>',
      'Install the packages in this file (default: the environment.yml, pyproject.toml or requirements.txt of the uploaded code)',
    )
    .option('--no-kernel', "Do not install the project's packages")

/** Returns the `kernel` field of a spec. `directory` is the code that is uploaded, if any. */
export async function kernelField(
  terminal: Terminal,
  { kernel: named }: KernelOptions,
  directory?: string,
): Promise<{ kernel?: Kernel }> {
  if (named) return { kernel: (await readDefinition(terminal, named)).kernel ?? {} }
  if (named === false || !directory) return {}
  for (const file of projectFiles
    .map((name) => path.join(directory, name))
    .filter((one) => existsSync(one))) {
    const { kernel } = await readDefinition(terminal, await within(directory, file)).catch(
      (error: unknown) => {
        const hint = 'Fix the file, or use --no-kernel to run without it.'
        throw error instanceof ProblemError
          ? new ProblemError(error.code, error.message, { errors: error.errors, hint })
          : error
      },
    )
    if (!kernel || !countPackages(kernel)) continue
    terminal.err(`Using the packages in ${path.basename(file)} (--no-kernel skips them).\n`)
    return { kernel }
  }
  return {}
}

/** Reads an environment or conda file (YAML), a pyproject.toml, or a requirements file. */
export async function readDefinition(terminal: Terminal, given: string): Promise<Definition> {
  const [file, source] = [path.resolve(terminal.cwd, given), path.basename(given)]
  const text = await readText(terminal, given)
  const constraints: string[] = []
  const expand = (lines: string[]) => expanded(terminal, lines, [file], constraints)
  const definition = /\.(ya?ml|json)$/.test(file)
    ? parseDefinition(text, source)
    : {
        kernel: {
          pip: file.endsWith('.toml') ? dependenciesIn(terminal, file, text) : requirementLines(text),
        } as Kernel,
      }
  const { kernel } = definition
  for (const part of [kernel, ...(kernel?.dependencies ?? [])])
    if (typeof part === 'object' && part.pip) part.pip = await expand(part.pip)
  if (kernel && constraints.length) kernel.constraints = [...(kernel.constraints ?? []), ...constraints]
  if (kernel?.pip && JSON.stringify(kernel).length > limits.kernelBytes && text.includes('--hash')) {
    terminal.err(`warning: ${source} is too large with its hashes, so they are not checked.\n`)
    kernel.pip = kernel.pip.map((line) => line.replaceAll(/ --hash[= ]\S+/g, ''))
  }
  return checkDefinition(definition, source)
}

/** `pip freeze > requirements.txt` writes UTF-16 in PowerShell. */
async function readText(terminal: Terminal, file: string): Promise<string> {
  const bytes = await readInputFile(terminal, file)
  return new TextDecoder(bytes[0] === 0xff ? 'utf-16le' : 'utf-8').decode(bytes)
}

/** `pip freeze` in a conda environment prints the directories in which conda-build built the packages. */
const condaBuildPath = / @ file:\S*(\/work(\s|$)|_\d{10,13}\/work\/|\/(conda-bld|feedstock_root|croot)\/)/

/** A build does not get the project's files, so included files are read here, and local packages are left out. */
async function expanded(
  terminal: Terminal,
  lines: string[],
  files: string[],
  constraints: string[],
): Promise<string[]> {
  const all: string[] = []
  for (const line of lines) {
    const [, option, included] =
      /^(-r|-c|--requirement|--constraint)[ =]?(?:file:)?((?!https?:)[^ =].*)/.exec(line) ?? []
    if (included) {
      if (!/\.(txt|in)$/.test(included))
        throw new UsageError(`Cannot include ${plain(included)}: only .txt and .in files can be included.`)
      const root = path.dirname(files[0] ?? '')
      const file = await within(root, path.resolve(path.dirname(files.at(-1) ?? ''), included))
      if (files.includes(file)) continue
      const inner = await expanded(
        terminal,
        requirementLines(await readText(terminal, file)),
        [...files, file],
        constraints,
      )
      ;(/^-+c/.test(option ?? '') ? constraints : all).push(...inner)
    } else if (/^(-e|--editable)(?!.*\+\w+:\/\/)|^([./]|file:)/.test(line))
      terminal.err(
        `warning: Skipped the local package "${plain(line)}". To import it, add its directory to PYTHONPATH.\n`,
      )
    else if (line.includes(' @ file:') && !condaBuildPath.test(line))
      throw unsupportedSource(path.basename(files.at(-1) ?? ''), `${line.split(' ')[0]} is a local package`)
    else
      all.push(
        line
          .replace(/ @ file:\S+/, '')
          .replace(/^-i /, '--index-url ')
          .replace(/^-f /, '--find-links '),
      )
  }
  return all
}

/** A cloned project could otherwise send the user's keys to the cluster as a list of packages. */
async function within(directory: string, file: string): Promise<string> {
  const [root, real] = [await realpath(directory), await realpath(file).catch(() => undefined)]
  if (!real || real.startsWith(path.join(root, path.sep))) return file
  throw new UsageError(`${plain(file)} is outside ${directory}.`, 'Copy it there, or use --no-kernel.')
}
