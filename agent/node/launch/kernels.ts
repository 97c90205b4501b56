import { chmod, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { getCACertificates } from 'node:tls'
import { kernelPath } from '../../../contract/kernels/kernel.ts'
import { findInstaller, type Installer } from '../environment/installers.ts'
import type { Bind, Launch } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'

/** Adds the kernels of an attempt to its launch, and for a build, what the build script needs. */
export async function withKernels(launch: Launch, { workload, task }: Attempt): Promise<Launch> {
  const { kernels: uses = [], command = [] } = workload.spec.roles[task.role] ?? {}
  if (uses.every(({ inactive, build }) => inactive && !build) && !workload.build) return launch
  const { kernel = [], other = [] } = Object.groupBy(launch.binds ?? [], ({ target }) =>
    uses.some(({ name, build }) => build && target === kernelPath(name)) ? 'kernel' : 'other',
  )
  // A remote task gets a copy of each mount, and uv is large. A project's scripts may call it.
  const hasProject = uses.some(({ files, build }) => files && build)
  const mayUseUv = hasProject || (kernel.length > 0 && /\buv\b/.test(launch.command.join(' ')))
  const getsUv = task.runtime !== 'remote' || mayUseUv
  const kernels = {
    names: uses.filter(({ inactive }) => !inactive).map(({ name }) => name),
    binds: [
      ...kernel,
      ...(getsUv ? await programBind('uv') : []),
      // The build script's argument names the kernel.
      ...(workload.build ? await buildBinds(launch, command.at(-1) ?? workload.name) : []),
    ],
    savesLock: workload.kind === 'experiment',
  }
  return { ...launch, binds: other, kernels }
}

async function buildBinds(
  { ownFolder, outputFolder, mirrors, caFile }: Launch,
  name: string,
): Promise<Bind[]> {
  // Small images have no certificates, and a site's mirror often has a private CA that the host trusts.
  const certificates = path.join(ownFolder, 'certificates.pem')
  const own = mirrors && caFile ? [await readFile(caFile, 'utf8')] : []
  await writeFile(
    certificates,
    [...getCACertificates('default'), ...getCACertificates('system'), ...own].join('\n'),
  )
  await chmod(certificates, 0o644)
  return [
    { source: outputFolder, target: kernelPath(name), readOnly: false },
    { source: certificates, target: '/run/submarine/certificates.pem', readOnly: true },
    ...(await programBind('micromamba')),
  ]
}

async function programBind(name: Installer): Promise<Bind[]> {
  const source = await findInstaller(name)
  return source ? [{ source, target: `/run/submarine/${name}`, readOnly: true }] : []
}
