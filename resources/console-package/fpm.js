#!/usr/bin/env node
// Replaces `fpm`, which electron-builder would download. It builds a .deb from the same arguments with dpkg-deb.
// electron-builder finds it through CUSTOM_FPM_PATH. It is plain JavaScript, so that any Node.js can run it.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseArgs } from 'node:util'

const text = { type: 'string' }
const list = { type: 'string', multiple: true }
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    force: { type: 'boolean' },
    s: { ...text, short: 's' },
    t: { ...text, short: 't' },
    d: { ...list, short: 'd' },
    'deb-recommends': list,
    'deb-compression': text,
    'deb-priority': text,
    architecture: text,
    'after-install': text,
    'after-remove': text,
    description: text,
    version: text,
    package: text,
    name: text,
    maintainer: text,
    vendor: text,
    url: text,
    license: text,
    category: text,
  },
})
if (values.t !== 'deb') throw new Error(`Unsupported package type ${values.t}. Only deb is supported.`)

const compression = values['deb-compression'] === 'gz' ? ['-Zgzip', '-z1'] : ['-Zxz']
const root = mkdtempSync(path.join(tmpdir(), 'submarine-deb-'))
try {
  for (const entry of positionals) {
    const at = entry.lastIndexOf('=')
    const to = path.join(root, entry.slice(at + 1))
    mkdirSync(path.dirname(to), { recursive: true })
    cpSync(entry.slice(0, at), to, { recursive: true, verbatimSymlinks: true })
  }
  writeControl(path.join(root, 'DEBIAN'))
  // A temporary directory is private, but the package's root must be readable by all users.
  chmodSync(root, 0o755)
  const { status, stderr } = spawnSync(
    'dpkg-deb',
    ['--root-owner-group', ...compression, '--build', root, values.package],
    { encoding: 'utf8' },
  )
  if (status !== 0) throw new Error(`dpkg-deb failed: ${stderr}`)
} finally {
  rmSync(root, { recursive: true, force: true })
}

function writeControl(folder) {
  const files = filesBelow(root)
  const bytes = files.reduce((sum, file) => sum + statSync(path.join(root, file)).size, 0)
  mkdirSync(folder)
  const [synopsis, ...more] = values.description.split('\n').map((line) => line.trim())
  const fields = {
    Package: values.name,
    Version: values.version,
    Architecture: values.architecture,
    Maintainer: values.maintainer,
    'Installed-Size': Math.ceil(bytes / 1024),
    Depends: values.d?.join(', '),
    Recommends: values['deb-recommends']?.join(', '),
    Section: values.category ?? 'science',
    Priority: values['deb-priority'],
    Description: [synopsis, ...more.filter(Boolean).map((line) => ` ${line}`)].join('\n'),
  }
  const lines = Object.entries(fields).filter(([, value]) => value !== undefined && value !== '')
  writeFileSync(path.join(folder, 'control'), lines.map(([name, value]) => `${name}: ${value}\n`).join(''))
  const sums = files.map(
    (file) =>
      `${createHash('md5')
        .update(readFileSync(path.join(root, file)))
        .digest('hex')}  ${file}\n`,
  )
  writeFileSync(path.join(folder, 'md5sums'), sums.join(''))
  for (const [option, script] of [
    ['after-install', 'postinst'],
    ['after-remove', 'postrm'],
  ])
    if (values[option])
      writeFileSync(path.join(folder, script), readFileSync(values[option]), { mode: 0o755 })
}

function filesBelow(folder) {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true })
  const files = entries.filter((entry) => entry.isFile())
  return files.map(({ parentPath, name }) => path.relative(folder, path.join(parentPath, name))).sort()
}
