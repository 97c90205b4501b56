// Checks the table "Core promises" in docs/testing.md. Other ways to skip a test fail CI in test/setup/skips.ts.
import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import config from '../../vitest.config.ts'

const root = path.join(import.meta.dirname, '../..')
const read = (file: string) => readFileSync(path.join(root, file), 'utf8')

/** Returns the files that `npm run test:system` runs without arguments. */
function systemFiles(): string[] {
  const projects = config.test?.projects as {
    test?: { name: string; include: string[]; exclude: string[] }
  }[]
  const { include = [], exclude = [] } = projects.find((one) => one.test?.name === 'system')?.test ?? {}
  const excluded = globSync(exclude, { cwd: root })
  return globSync(include, { cwd: root }).filter((file) => !excluded.includes(file))
}

test('CI runs the whole system tier', () => {
  expect(read('.ci/run')).toMatch(/^step .* npm run --silent test:system$/m)
})

test.for([
  'Loss of a node',
  'Host crash',
  'Re-replication',
  'Work without a leader',
  'Backup and restore',
  'Data of the last release',
])('CI tests the core promise "%s" with real agents', (promise) => {
  const row = new RegExp(`^\\| ${promise} +\\| \`(.+)\` +\\| (.+?) +\\|$`, 'm')
  const [, file = '', title = ''] = row.exec(read('docs/testing.md')) ?? []
  expect(systemFiles()).toContain(path.normalize(file))
  const [before = '', after] = read(file).split(title)
  expect(after, `${file} has the test "${title}"`).toBeDefined()
  // The options of a test or a suite stand between its title and its function.
  const options = [after?.split('=>')[0], ...(before.match(/\bdescribe[.(].*?=>/gs) ?? [])]
  expect(options.join('\n')).not.toContain('fullRun')
})
