import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { PassThrough, type Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { ProblemError } from '../../contract/index.ts'

/**
 * Streams the running agent's files as a .tar.gz, with the package's own script (`pack.sh`). Throws ProblemError
 * `conflict` if there is no script, or if a file differs from the package's checksums.
 */
export async function packOwnPackage(script: string): Promise<Readable> {
  const refusal = (reason: string) =>
    new ProblemError('conflict', `This node cannot provide its agent: ${reason}.`, {
      hint: 'Install the agent package on the node again, or use --bundle FILE.',
    })
  if (!script) throw refusal('it runs from source')
  const packer = spawn('/bin/sh', [script], { stdio: ['ignore', 'pipe', 'pipe'] })
  const archive = packer.stdout.pipe(new PassThrough(), { end: false })
  // Closing the pipe ends the script if the client disconnects.
  archive.once('close', () => packer.stdout.destroy())
  void Promise.all([text(packer.stderr), once(packer, 'close')]).then(
    ([errors]) =>
      packer.exitCode === 0 ? archive.end() : archive.destroy(refusal(errors.split('\n')[0] ?? '')),
    (error: Error) => archive.destroy(error),
  )
  await once(archive, 'readable')
  return archive
}
