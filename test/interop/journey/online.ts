// The steps of docs/admin/offline.md that need internet access.
import { readFile, symlink, writeFile } from 'node:fs/promises'
import { execFileSync } from 'node:child_process'
import path from 'node:path'
import { packageAgent } from '../../../resources/agent-package/package.ts'
import { packageRelease } from '../../../resources/agent-package/release.ts'
import { startEngine } from '../../docker/engine.ts'
import { cachedPack, presetPack, runConnected } from '../environments/packs.ts'
import { buildPythonImage, pythonImage } from '../serving/programs.ts'

export const project = path.join(import.meta.dirname, 'project')
export const newerVersion = '7.1.0'

/** Fills a directory with the files that an admin carries to the offline network. */
export async function prepareMedia(media: string): Promise<void> {
  const at = (name: string) => path.join(media, name)
  const requirements = path.join(project, 'requirements.txt')
  // The image has this machine's Python.
  const python = /3\.\d+/.exec(String(execFileSync('python3', ['-V'])))?.[0] ?? ''
  const args = ['ml', '--file', requirements, '--python', python]
  await symlink(await cachedPack([python, await readFile(requirements, 'utf8')], args), at('ml.pack.tar'))
  await symlink(await presetPack('jupyterlab'), at('jupyterlab.pack.tar'))
  await runConnected(['mirror', 'add', 'einops', '--python', python, '--to', at('content.tar')])

  const engine = await startEngine({ root: at('engine') })
  try {
    await buildPythonImage(engine.docker, '/usr/bin')
    await writeFile(at('python.tar'), await engine.docker.getImage(pythonImage).get())
  } finally {
    await engine.stop()
  }

  await packageAgent(media)
  await packageRelease({ outDir: at('next'), version: newerVersion })
}
