// The files that describe a job besides its code: its spec and its lock.
import { realpath, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { Destination } from '../../../client/transfer/destination.ts'
import type { Client } from '../../../contract/api/client.ts'
import type { Experiment } from '../../../contract/api/objects.ts'
import { lockFile } from '../../../contract/kernels/kernel.ts'
import { makeDirectory } from '../../connection/directory.ts'
import { formatYaml } from '../../../contract/grammar/yaml-spelling.ts'
import type { Terminal } from '../../terminal.ts'
import { documentOf } from './resolve.ts'

/** No upload has files of its user here, so these replace none. */
export const recordDirectory = '.submarine'

/** Returns the text of each file by its path in the code. */
export async function recordsOf(
  terminal: Terminal,
  client: Client,
  job: Experiment,
): Promise<Map<string, string>> {
  const { lock } = await client.call('experiments.lock', { params: { experiment: job.id } })
  if (lock === null)
    terminal.err(
      `warning: The packages of ${job.id} are unknown: it has no finished build and no saved ${lockFile}.\n`,
    )
  const images = Object.entries(job.spec.roles).flatMap(([name, { image_digest }]) => {
    const digest = image_digest ?? job.tasks.find(({ role }) => role === name)?.image_id
    return digest ? `# The image of ${name}: ${digest}\n` : []
  })
  const records = new Map([
    [`${recordDirectory}/spec.yaml`, images.join('') + formatYaml(await documentOf(client, job))],
  ])
  return lock ? records.set(`${recordDirectory}/${lockFile}`, lock) : records
}

/** Adds the records to a directory that has the job's code. */
export async function saveRecords(
  terminal: Terminal,
  client: Client,
  job: Experiment,
  to: string,
): Promise<void> {
  const root = path.resolve(terminal.cwd, to)
  await makeDirectory(root)
  // The code may have symlinks at these paths.
  const destination = new Destination(await realpath(root))
  destination.createDirectory(recordDirectory)
  for (const [at, text] of await recordsOf(terminal, client, job)) {
    const entry = {
      path: at,
      type: 'file',
      mode: 0o644,
      mtime_us: Date.now() * 1000,
      bytes: text.length,
    } as const
    const part = destination.partOf(entry)
    await writeFile(part, text)
    destination.commit(entry, part)
    terminal.err(`Saved ${path.join(to, at)}.\n`)
  }
}
