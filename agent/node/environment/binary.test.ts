import { mkdir, mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { findBinary } from './binary.ts'

let root: string
beforeAll(async () => {
  root = await realpath(await mkdtemp(path.join(tmpdir(), 'binary-')))
  const files = {
    'real/uv': '\x7fELF',
    'libexec/pyenv': `#!/bin/sh\n[ "$1" = which ] && echo ${root}/real/$2`,
    'shims/uv': `#!/usr/bin/env bash\nexec "${root}/libexec/pyenv" exec "$program" "$@"`,
    'inactive/uv': '#!/bin/sh\nexec /bin/false exec uv "$@"',
    'wrapper/uv': '#!/bin/sh\npython -m uv "$@"',
    'snap/snap': '\x7fELF',
  }
  for (const [name, text] of Object.entries(files)) {
    await mkdir(path.dirname(path.join(root, name)))
    await writeFile(path.join(root, name), text, { mode: 0o755 })
  }
  await symlink('snap', path.join(root, 'snap/uv'))
})
afterAll(() => rm(root, { recursive: true }))

const find = (...directories: string[]) =>
  findBinary('uv', directories.map((one) => path.join(root, one)).join(':'))

it('finds the program behind a pyenv shim', async () => {
  expect(await find('shims')).toBe(path.join(root, 'real/uv'))
})

it.each(['inactive', 'wrapper', 'snap', 'missing'])(
  'skips %s/uv, which cannot run in a container',
  async (directory) => {
    expect(await find(directory)).toBeUndefined()
    expect(await find(directory, 'real')).toBe(path.join(root, 'real/uv'))
  },
)
