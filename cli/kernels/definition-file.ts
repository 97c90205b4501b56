// Reads a kernel from the files that a project already has.
import { realpath } from 'node:fs/promises'
import path from 'node:path'
import { limits } from '../../contract/api/limits.ts'
import {
  checkDefinition,
  type Definition,
  parseDefinition,
  requirementLines,
} from '../../contract/kernels/definition.ts'
import type { Kernel } from '../../contract/kernels/kernel.ts'
import { UsageError } from '../failure.ts'
import { readInputFile } from '../input-file.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'
import { dependenciesIn, unsupportedSource } from './pyproject.ts'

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
