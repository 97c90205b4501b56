import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { stopLeftover, recordProcess } from './leftover.ts'
import { stopAgent, hasExited, lastLogLine, startAgent } from './local-agent.ts'

/** A fake agent that locks its data directory and unlocks it on SIGTERM. */
const agent = `
const { closeSync, openSync, rmSync } = require('node:fs')
const lock = process.argv[2]
try { closeSync(openSync(lock, 'wx')) } catch { console.log('the data folder is in use'); process.exit(5) }
process.on('SIGTERM', () => { rmSync(lock); process.exit() })
setInterval(() => undefined, 60_000)
console.log('it runs')
`

let dir: string
const started: ChildProcess[] = []
beforeEach(async () => {
  dir = await mkdtemp(path.join(os.tmpdir(), 'submarine-local-agent-'))
  await writeFile(path.join(dir, 'agent.cjs'), agent)
})
afterEach(async () => {
  for (const child of started.splice(0)) child.kill('SIGKILL')
  await rm(dir, { recursive: true, force: true })
})

async function start() {
  const data = path.join(dir, 'this-computer')
  const program = [process.execPath, path.join(dir, 'agent.cjs'), path.join(dir, 'lock')]
  await rm(path.join(data, 'agent.log'), { force: true })
  const one = await startAgent(program, data)
  started.push(one.process)
  await expect.poll(() => lastLogLine(data)).not.toBe('')
  return { ...one, lastLine: await lastLogLine(data) }
}

describe('the local agent', () => {
  it('the desktop app stops an agent left by a killed app before starting a new one', async () => {
    // Leave the first agent running, as a killed app would.
    const left = await start()
    const next = await start()
    expect([left.lastLine, next.lastLine]).toEqual(['it runs', 'it runs'])
    await expect.poll(() => hasExited(left.process)).toBe(true)
    expect(hasExited(next.process)).toBe(false)
    await stopAgent(next)
  })

  it("does not stop an unrelated process that reuses the agent's PID", async () => {
    const file = path.join(dir, 'noted')
    const other = spawn(process.execPath, ['-e', 'setInterval(() => undefined, 60_000)'])
    started.push(other)
    await once(other, 'spawn')
    recordProcess(file, other.pid ?? 0)
    const { pid, started: at } = JSON.parse(await readFile(file, 'utf8')) as { pid: number; started: string }
    await writeFile(file, JSON.stringify({ pid, started: `${at}0` }))
    await stopLeftover(file)
    expect(hasExited(other)).toBe(false)
    await writeFile(file, '')
    await stopLeftover(file)
    recordProcess(file, pid)
    await stopLeftover(file)
    await expect.poll(() => other.signalCode).toBe('SIGTERM')
  })

  it('the desktop app sends SIGKILL to a leftover agent that ignores SIGTERM', async () => {
    const file = path.join(dir, 'noted')
    const deaf = spawn(
      process.execPath,
      ['-e', `process.on('SIGTERM', () => undefined); setInterval(() => undefined, 60_000); console.log()`],
      { detached: true },
    )
    started.push(deaf)
    await once(deaf.stdout, 'data')
    recordProcess(file, deaf.pid ?? 0)
    await stopLeftover(file, 100)
    await expect.poll(() => deaf.signalCode).toBe('SIGKILL')
  })
})
