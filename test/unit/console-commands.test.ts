import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import type { Command } from 'commander'
import { expect, test } from 'vitest'
import { createProgram } from '../../cli/program.ts'
import { processTerminal } from '../../cli/terminal.ts'

const lines = globSync(path.join(import.meta.dirname, '../../renderer/**/*.svelte')).flatMap((file) =>
  [...readFileSync(file, 'utf8').matchAll(/(["'])submarine (.+?)\1/g)].map((found) =>
    found[2]!.replaceAll(/\{.*?\}/g, 'name'),
  ),
)

const withDescendants = (command: Command): Command[] => [
  command,
  ...command.commands.flatMap(withDescendants),
]

test.each([...new Set(lines)])('the CLI accepts a command that the console suggests: %s', (line) => {
  const program = createProgram(
    { terminal: processTerminal(), loadAgent: () => Promise.reject(new Error('unused')) },
    '0',
  )
  let isAccepted = false
  for (const command of withDescendants(program))
    if (!command.commands.length) command.action(() => void (isAccepted = true))
  program.parse(line.replaceAll("'", '').split(' '), { from: 'user' })
  expect(isAccepted).toBe(true)
})
