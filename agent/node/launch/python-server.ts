import { chmod, cp, readdir } from 'node:fs/promises'
import path from 'node:path'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import type { Launch } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'

const placeholder = /\{(python|transformers)_server\}/g
const programs: Record<string, string> = { python: 'model_server.py', transformers: 'transformers_server.py' }

/** Gives a server the shipped Python servers, if its command names one. A copy is not affected by an upgrade. */
export async function withPythonServer(launch: Launch, { workload, task }: Attempt): Promise<Launch> {
  const isNamed = launch.command.some((word) => word.search(placeholder) >= 0)
  if (!isNamed || !workload.spec.roles[task.role]?.server) return launch
  const source = path.join(launch.ownFolder, 'serving')
  await cp(shippedFiles.servers, source, { recursive: true })
  for (const name of ['', ...(await readdir(source, { recursive: true }))])
    await chmod(path.join(source, name), 0o755)
  const target = task.runtime !== 'process' ? '/run/submarine/serving' : source
  return {
    ...launch,
    command: launch.command.map((word) =>
      word.replace(placeholder, (_, name: string) => `${target}/${programs[name]}`),
    ),
    binds: [...(launch.binds ?? []), { source, target, readOnly: true }],
  }
}
