// The task of an image build is a small container that prints the builder's log and exits with its status. The queue,
// logs, stopping and time limits therefore need no special case.
import { chmod, mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { getCACertificates } from 'node:tls'
import { sandboxImage } from '../../../contract/data/sql.ts'
import { sandboxBinds } from '../runtimes/docker/sandbox.ts'
import type { Launch } from '../attempt/runtime.ts'
import { isTrustedBase } from '../../state/images/trusted-images.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { stateForOwner } from '../../state/users/session-jobs.ts'

const mount = '/run/submarine/build'
const relay = `until [ -s status ]; do sleep 0.2; done & tail -c +1 -f -s 0.2 --pid $! log & wait; exit "$(cat status)"`

/** Returns the files through which the agent talks to the task. */
export function relayFiles(ownDirectory: string) {
  const directory = path.join(ownDirectory, 'build')
  return { directory, log: path.join(directory, 'log'), status: path.join(directory, 'status') }
}

/** Makes the task of an image build run the relay, in the sandbox's empty image. */
export async function withImageBuild(
  launch: Launch,
  { workload }: Attempt,
  { cluster }: RunnerContext,
): Promise<Launch> {
  const { spec, owner } = workload
  const recipe = spec.image_recipe
  const role = spec.roles['build']
  if (!recipe || !role) return launch
  const { directory, log, status } = relayFiles(launch.ownFolder)
  await mkdir(directory, { recursive: true })
  await chmod(directory, 0o755)
  const certificates = [...getCACertificates('default'), ...getCACertificates('system')].join('\n')
  for (const [file, text] of Object.entries({
    [log]: '',
    [status]: '',
    [`${directory}/ca.pem`]: certificates,
  })) {
    await writeFile(file, text)
    await chmod(file, 0o644)
  }
  const state = cluster.state()
  const { kernels: _, ...rest } = launch
  return {
    ...rest,
    image: sandboxImage,
    sandboxBinds: [...(await sandboxBinds()), { source: directory, target: mount, readOnly: true }],
    entrypoint: [],
    command: ['/bin/sh', '-c', `cd ${mount}; ${relay}`],
    env: { ...launch.env, NODE_USE_ENV_PROXY: '1', NODE_EXTRA_CA_CERTS: `${mount}/ca.pem` },
    // Steps can send raw packets and bind low ports, so they get their owner's network, behind the firewall.
    gang: true,
    needsFirewall:
      stateForOwner(state, workload).users.get(owner)?.role !== 'admin' &&
      !('apt' in recipe && isTrustedBase(state, role)),
  }
}
