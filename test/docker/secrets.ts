// Helpers that search for leaked secrets.
import { execFile } from 'node:child_process'
import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { findNode } from '../../cli/pinned-node.js'
import { cliEntry } from '../setup/cli-entry.ts'

/** Runs the CLI with `input` on stdin. Returns stdout followed by stderr. */
export function submarine(config: string, args: readonly string[], input = ''): Promise<string> {
  return new Promise((resolve, reject) => {
    const env = { ...process.env, SUBMARINE_CONFIG: config, NO_COLOR: '1' }
    const child = execFile(findNode(), [cliEntry, ...args], { env }, (error, out, err) =>
      error ? reject(new Error(`${args.join(' ')}: ${err}`, { cause: error })) : resolve(out + err),
    )
    child.stdin?.end(`${input}\n`)
  })
}

/** Returns the encodings of a text to search for: plain, and base64 at each of its three alignments. */
export function formsOf(text: string): Buffer[] {
  const shifted = [0, 1, 2].map((shift) => {
    const encoded = Buffer.from(' '.repeat(shift) + text).toString('base64url')
    // The first and last characters depend on the surrounding bytes.
    return Buffer.from(encoded.slice(shift === 0 ? 0 : 4, -4))
  })
  return [Buffer.from(text), ...shifted]
}

/** Returns the files under a directory that contain the text. */
export async function filesWith(directory: string, text: string): Promise<string[]> {
  const forms = formsOf(text)
  const found: string[] = []
  for (const entry of await readdir(directory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue
    const file = path.join(entry.parentPath, entry.name)
    // A running agent may have deleted the file in the meantime.
    const bytes = await readFile(file).catch(() => Buffer.alloc(0))
    if (forms.some((form) => bytes.includes(form))) found.push(file)
  }
  return found
}
