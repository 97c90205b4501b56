// The CLI parses every command that the documentation and the console suggest. The `guide` interop suite runs the tutorials.
import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { CommanderError } from 'commander'
import { expect, test } from 'vitest'
import { createProgram } from '../../cli/program.ts'
import { processTerminal } from '../../cli/terminal.ts'
import { codeBlocks } from '../setup/markdown.ts'

const root = path.join(import.meta.dirname, '../..')
const read = (file: string) => readFileSync(path.join(root, file), 'utf8')

/** Splits a line as a shell does, up to the end of its first command. */
function wordsOf(line: string): string[] {
  const words = [...(line.match(/(?:'[^']*'|"[^"]*"|\S)+/g) ?? []), '#']
  const end = words.findIndex((word) => /^[#|<>&;]/.test(word))
  return words
    .slice(0, end)
    .map((word) => word.replaceAll(/'([^']*)'|"([^"]*)"/g, '$1$2').replace('$id', 'id'))
}

/** Returns the errors of the lines that the CLI refuses. The lines lack the leading `submarine`. */
async function refusals(lines: string[]): Promise<string[]> {
  const terminal = { ...processTerminal(), out: () => {}, err: () => {} }
  const errors = [...new Set(lines)].map(async (line) => {
    const program = await createProgram(
      { terminal, loadAgent: () => Promise.reject(new Error('unused')) },
      '0',
      wordsOf(line)[0],
    )
    program.hook('preAction', () => {
      throw new CommanderError(0, 'parsed', 'The command must not run.')
    })
    try {
      program.parse(wordsOf(line), { from: 'user' })
      return []
    } catch (error) {
      return error instanceof CommanderError && error.exitCode === 0 ? [] : `${line}: ${String(error)}`
    }
  })
  return (await Promise.all(errors)).flat()
}

test('the documentation check detects an invalid CLI command, option or value', async () => {
  expect(await refusals(['nodde list', 'ps --nope', 'ps -o xml', 'ps -o json | jq . # fine'])).toHaveLength(3)
})

test('parses every CLI command that the console suggests', async () => {
  const source = globSync('renderer/**/*.svelte', { cwd: root }).map(read).join('\n')
  const lines = [...source.matchAll(/(["'])submarine (.+?)\1/g)].map((found) =>
    found[2]!.replaceAll(/\{.*?\}/g, 'name'),
  )
  expect(await refusals(lines)).toEqual([])
})

const pages = [
  'README.md',
  '{docs/guide,docs/admin,examples}/**/*.md',
  'docs/{known-limitations,SKILL}.md',
  'docs/reference/{compatibility,serving,submitters,task-environment}.md',
]

test.each(globSync(pages, { cwd: root }))('parses every CLI command in %s', async (file) => {
  const shell = codeBlocks(read(file), 'sh').join('\n').replaceAll('\\\n', ' ')
  expect(await refusals(shell.match(/(?<=(?:^|\| |sudo )submarine ).*/gm) ?? [])).toEqual([])
  // Commands in the text may be incomplete, and have placeholders.
  const mentions = read(file).match(/(?<=`submarine )[^`…]+(?=`)/g) ?? []
  expect((await refusals(mentions)).filter((error) => /unknown (command|option)/.test(error))).toEqual([])
})

test('messages, scripts and documentation mention only CLI commands that exist', async () => {
  const files = globSync(
    '{agent,cli,client,contract,docs,examples,main,onboarding,renderer,resources,sdk}/**/*.{ts,svelte,py,sh,md,yaml}',
    { cwd: root },
  )
  const source = files
    .filter((file) => !file.endsWith('.test.ts'))
    .map(read)
    .join('\n')
  const mentions = source.match(/(?<=(?:`|: |：|\\n +)submarine )[a-z][a-z -]*/g) ?? []
  // These are the name of a login, a label in a key derivation, and a command of Apache Submarine's CLI.
  const others = ['on ', 'backup ', 'config set connection']
  const errors = await refusals(mentions.filter((line) => !others.includes(line)))
  expect(errors.filter((error) => error.includes('unknown command'))).toEqual([])
})
