import { sandboxImage } from '../../../contract/data/sql.ts'
import { hostLibraries, libraryPath } from '../environment/host-libraries.ts'
import { sandboxNode } from '../runtimes/docker/sandbox.ts'
import type { Launch } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'

/** Lets a test job of `submarine doctor` run Node.js in the empty image. Other launches are returned unchanged. */
export async function withCheck(launch: Launch, { workload }: Attempt): Promise<Launch> {
  if (workload.kind !== 'check' || launch.image !== sandboxImage) return launch
  return {
    ...launch,
    sandboxBinds: [
      { source: process.execPath, target: sandboxNode, readOnly: true },
      ...(await hostLibraries()),
    ],
    entrypoint: [],
    workdir: '/output',
    env: { ...launch.env, LD_LIBRARY_PATH: libraryPath, PATH: '/usr/local/bin:/usr/bin:/bin' },
  }
}
