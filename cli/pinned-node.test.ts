import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { findNode, findScript, isNewEnough } from './pinned-node.js'

const starter = path.join(import.meta.dirname, 'pinned-node.js')
const dir = mkdtempSync(path.join(os.tmpdir(), 'pinned-node-'))
afterAll(() => rmSync(dir, { recursive: true }))

function script(source: string) {
  const file = path.join(dir, 'script.ts')
  writeFileSync(file, source)
  return file
}

test('the Node.js launcher accepts version 26.15 and later', () => {
  expect(['26.15.0', '26.16.1', '27.0.0', '28.1.0-nightly'].map(isNewEnough)).toEqual([
    true,
    true,
    true,
    true,
  ])
  expect(['26.14.9', '24.30.0', '18.20.8'].map(isNewEnough)).toEqual([false, false, false])
})

test('the Node.js launcher finds an installed Node.js of a supported version', () => {
  const { stdout } = spawnSync(findNode(), ['-p', 'process.versions.node'], { encoding: 'utf8' })
  expect(isNewEnough(stdout.trim())).toBe(true)
})

test('the Node.js launcher finds a command such as tsc in an npm package with another name', () => {
  expect(findScript('tsc')).toMatch(/native\/bin\/tsc$/)
  expect(findScript('vitest')).toMatch(/vitest\/vitest\.mjs$/)
  expect(() => findScript('no-such-tool')).toThrow(/no-such-tool is not installed. Run "npm ci"/)
})

describe('the launcher script', () => {
  test('the Node.js launcher forwards the arguments, output and exit code of a TypeScript script', () => {
    const file = script(
      'const args: string[] = process.argv.slice(2); console.log(args.join("|")); process.exit(7)',
    )
    const { status, stdout } = spawnSync('node', [starter, file, 'a b', '--flag'], { encoding: 'utf8' })
    expect([status, stdout]).toEqual([7, 'a b|--flag\n'])
  })

  test('the Node.js launcher forwards signals and exits with the signal that killed its child', async () => {
    const file = script(
      'process.on("SIGTERM", () => process.kill(process.pid, "SIGKILL")); setInterval(() => {}, 1e6); console.log("up")',
    )
    const child = spawn('node', [starter, file], { stdio: ['ignore', 'pipe', 'inherit'] })
    await once(child.stdout, 'data')
    child.kill('SIGTERM')
    const [code, signal] = (await once(child, 'exit')) as [number | null, string | null]
    expect([code, signal]).toEqual([null, 'SIGKILL'])
  })

  test('the Node.js launcher prints a one-line error for a command that is not installed', () => {
    const { status, stderr } = spawnSync('node', [starter, 'no-such-tool'], { encoding: 'utf8' })
    expect(status).toBe(1)
    expect(stderr.trim().split('\n')).toHaveLength(1)
  })
})
