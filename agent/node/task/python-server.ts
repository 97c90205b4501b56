import { chmod, copyFile } from 'node:fs/promises'
import path from 'node:path'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import type { Launch } from '../runtime.ts'
import type { Attempt } from './attempt.ts'

const placeholder = '{python_server}'

/** Gives a server the shipped Python server, if its command names it. A copy is not affected by an upgrade. */
export async function withPythonServer(launch: Launch, { workload, task }: Attempt): Promise<Launch> {
  const isNamed = launch.command.some((word) => word.includes(placeholder))
  if (!isNamed || !workload.spec.roles[task.role]?.server) return launch
  const source = path.join(launch.ownFolder, 'model_server.py')
  await copyFile(shippedFiles.pythonServer, source)
  await chmod(source, 0o644)
  const target = task.runtime !== 'process' ? '/run/submarine/model_server.py' : source
  return {
    ...launch,
    command: launch.command.map((word) => word.replaceAll(placeholder, target)),
    binds: [...(launch.binds ?? []), { source, target, readOnly: true }],
  }
}
