import { execFileSync } from 'node:child_process'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { needs } from '../setup/needs.ts'

const cwd = path.join(import.meta.dirname, '../../container/builds/kernel_build')
const program = 'import sys, tool_output; print(tool_output.Failure(sys.argv[1]).summary())'

describe('the summary of a failed package build', needs.python, () => {
  // These are lines of uv 0.13 for mpi4py 4.0.3, PyAudio 0.2.14 and PyGraphviz 1.13.
  it.each([
    ['error: Cannot compile MPI programs. Check your configuration!!!', 'libopenmpi-dev'],
    ['src/pyaudio/device_api.c:9:10: fatal error: portaudio.h: No such file or directory', 'portaudio19-dev'],
    [
      'pygraphviz/graphviz_wrap.c:3023:10: fatal error: graphviz/cgraph.h: No such file or directory',
      'libgraphviz-dev',
    ],
  ])('names the system library after %s', (line, name) => {
    const output = `error: Failed to build \`a\`\n  cause: The build backend returned an error\n\n         [stderr]\n         ${line}`
    const env = { ...process.env, KERNEL_PREFIX: '/none' }
    const summary = execFileSync('python3', ['-B', '-c', program, output], { cwd, env, encoding: 'utf8' })
    expect(summary).toContain(`Add --apt ${name}.`)
  })
})
