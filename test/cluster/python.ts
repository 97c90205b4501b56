// Runs Python scripts that use the SDK.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, onTestFinished } from 'vitest'
import { shippedFiles } from '../../agent/daemon/shipped-files.ts'
import { eventually } from './lab.ts'

export interface PythonOptions {
  readonly cwd: string
  readonly env: NodeJS.ProcessEnv
  readonly program?: string
}

export class PythonScript {
  readonly process: ChildProcessWithoutNullStreams
  /** The exit code or the signal. */
  readonly ended: Promise<unknown>
  stdout = ''
  stderr = ''

  /** The script can be indented, and has `submarine` and a few standard modules imported. */
  constructor(script: string, { cwd, env, program = 'python3' }: PythonOptions) {
    this.process = spawn(program, ['-uc', pythonSource(script)], {
      cwd,
      env: { PATH: process.env['PATH'], HOME: cwd, PYTHONPATH: shippedFiles.pythonPath.join(':'), ...env },
    })
    this.process.stdout.on('data', (data) => (this.stdout += String(data)))
    this.process.stderr.on('data', (data) => (this.stderr += String(data)))
    this.ended = once(this.process, 'close').then(([code, signal]: unknown[]) => code ?? signal)
    onTestFinished(() => void this.process.kill('SIGKILL'))
  }

  async printed(text: string): Promise<void> {
    const output = () => this.stdout + this.stderr
    await eventually(`Python prints ${text}`, () => output().includes(text) || this.process.exitCode !== null)
    expect(output()).toContain(text)
  }

  async succeeded(): Promise<this> {
    expect(await this.ended, this.stdout + this.stderr).toBe(0)
    return this
  }
}

export const pythonSource = (script: string): string =>
  `import json, os, signal, sys, time, submarine\nfrom pathlib import Path\nif True:\n ${script}`
