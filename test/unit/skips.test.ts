import { spawnSync } from 'node:child_process'
import path from 'node:path'
import { expect, test } from 'vitest'
import { findScript } from '../../cli/pinned-node.js'

const config = path.join(import.meta.dirname, '../setup/fixture/vitest.config.ts')

/** Runs fixture tests with or without CI=true. */
function run({ ci }: { ci: boolean }, ...files: string[]) {
  const args = [findScript('vitest'), 'run', '--config', config, ...files]
  const env = { ...process.env, CI: String(ci), NO_COLOR: '1', FORCE_COLOR: undefined }
  const { status, stdout } = spawnSync(process.execPath, args, { encoding: 'utf8', env })
  return { status, lines: stdout.trim().split('\n') }
}

test('the test reporter lists each skipped test with the reason and how to enable it', () => {
  const { status, lines } = run({ ci: true }, 'allowed')
  expect(lines.slice(-4)).toEqual([
    'Skipped, missing a ship (fix: run where it can be reached):',
    '  allowed.test.ts > on a ship > sails',
    '',
    '2 passed, 0 failed, 1 skipped',
  ])
  expect(status).toBe(0)
})

test('a test that is skipped without approval fails the test suite only in CI', () => {
  const inCi = run({ ci: true }, 'forbidden')
  expect(inCi.status).toBe(1)
  expect(inCi.lines.slice(-5)).toEqual([
    'These tests must not be skipped in CI:',
    '  forbidden.test.ts > is skipped for no reason',
    '  forbidden.test.ts > is skipped with its own reason',
    '',
    '0 passed, 0 failed, 2 skipped',
  ])
  const local = run({ ci: false }, 'forbidden')
  expect(local.status).toBe(0)
  expect(local.lines.join('\n')).toContain('Skipped, missing the moon')
  expect(local.lines.at(-1)).toBe('0 passed, 0 failed, 2 skipped')
})

test('the test reporter counts a test file that cannot be loaded as a failure', () => {
  const { status, lines } = run({ ci: false }, 'broken', 'unloadable', 'allowed')
  expect(lines.at(-1)).toBe('2 passed, 2 failed, 1 skipped')
  expect(status).toBe(1)
})
