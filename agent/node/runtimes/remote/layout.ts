// The files, environment and command of a remote task. They follow those of a container (../docker/spec.ts).
import { lstat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { isWithin } from '../../../../contract/index.ts'
import { toolsPath } from '../../../../contract/kernels/kernel.ts'
import { shippedFiles } from '../../../daemon/shipped-files.ts'
import { firstBootstrap } from '../../environment/bootstrap.ts'
import { homeOf, personEnvironment } from '../../environment/task-user.ts'
import type { Bind, Launch } from '../../attempt/runtime.ts'
import { proxyVariables } from '../../environment/proxy.ts'
import { graceEnvironment, supervisorArguments } from '../../environment/grace.ts'
import { taskCommand } from '../../environment/script.ts'
import { threadEnvironment } from '../../environment/threads.ts'
import { withTracking } from '../../environment/tracking.ts'
import { visibleDevices, withoutDeviceVariables } from '../../environment/gpus.ts'
import { workdirOf } from '../../environment/workdir.ts'
import { latin1 } from './files.ts'

export const secretsPath = '/run/secrets'
const caPath = '/run/submarine/ca.pem'
const sdkPath = `${toolsPath}/python`
/** An empty directory at one of these paths would break the image. */
const systemPath = /^\/(etc|bin|lib|run|var|usr(\/.*)?)?$/

/** Returns what is copied to the task, in order. */
export const copiesOf = (launch: Launch): Omit<Bind, 'readOnly'>[] => [
  { source: launch.codeFolder, target: '/code' },
  { source: launch.outputFolder, target: '/output' },
  { source: shippedFiles.tools, target: toolsPath },
  { source: shippedFiles.pythonSdk, target: sdkPath },
  ...(launch.caFile ? [{ source: launch.caFile, target: caPath }] : []),
  ...(launch.secrets ? [{ source: launch.secrets.folder, target: secretsPath }] : []),
  ...(launch.binds ?? []),
  ...(launch.kernels?.binds ?? []),
]

/** Returns the directories that the engine must provide, besides the one for secrets. None contains another. */
export async function directoriesOf(launch: Launch): Promise<string[]> {
  const targets = new Set([homeOf(launch.person), dirname(caPath)])
  for (const { source, target } of copiesOf(launch))
    targets.add((await lstat(source)).isDirectory() ? target : dirname(target))
  const all = [...targets].filter((one) => one !== secretsPath && !systemPath.test(one))
  return all.filter((one) => !all.some((other) => other !== one && isWithin(one, other)))
}

export interface Site {
  /** The prefix that the helper gives to `directories`, if it cannot use their real paths. */
  readonly root: string
  readonly directories: readonly string[]
  readonly apiPort: number
  readonly token: string
}

/** Returns the input of the helper's `start`. The image's own variables take precedence over `defaults`. */
export function commandOf(launch: Launch, { root, directories, apiPort, token }: Site): object {
  const isOurs = (path: string) => path === '/inputs' || directories.some((one) => isWithin(path, one))
  const moved = (text: string) =>
    text.replace(/(?<=^|[\s=:,<>('"])\/[\w./-]+/g, (path) => (isOurs(path) ? root + path : path))
  const movedAll = (all: Record<string, string>) =>
    Object.fromEntries(Object.entries(all).map(([name, value]) => [name, moved(value)]))
  const { PATH: _path, ...userEnv } = personEnvironment(launch.person)
  const { secrets, resources } = launch
  const env = {
    ...movedAll({ PYTHONUNBUFFERED: '1', ...userEnv, ...withoutDeviceVariables(launch.env) }),
    ...Object.fromEntries(
      Object.entries(withoutDeviceVariables(secrets?.env ?? {})).map(([name, value]) => [
        name,
        value.startsWith(secretsPath) ? root + value : value,
      ]),
    ),
    ...(!resources.gpu && visibleDevices([], 'nvidia')),
    ...(secrets && { SUBMARINE_SECRETS: root + secretsPath }),
    SUBMARINE_OUTPUT: `${root}/output`,
    SUBMARINE_CA: root + caPath,
    SUBMARINE_API: `https://127.0.0.1:${apiPort}`,
    SUBMARINE_TOKEN: token,
  }
  const tracked = Object.entries(withTracking(env, { sdk: '' }))
  // The image's own key or address for wandb or OpenAI must not be replaced, and only the task's shell knows them.
  const isDefault = ([name]: [string, string]) => /^(WANDB|OPENAI|NODE)_/.test(name) && !(name in env)
  const command = taskCommand(launch.command, launch.entrypoint)
  const cwd = workdirOf(launch) ?? (launch.withoutCode && !root ? '' : '/code')
  return {
    command: [...firstBootstrap(launch, true), ...(launch.entrypoint ?? []), ...command].map(moved),
    supervisor: supervisorArguments(root + toolsPath, 'host'),
    cwd: moved(cwd),
    // The helper adds the SDK, because only the task's shell knows the image's PYTHONPATH.
    env: {
      ...Object.fromEntries(tracked.filter((one) => !isDefault(one))),
      ...(!launch.env['PYTHONPATH'] && { PYTHONPATH: undefined }),
    },
    sdk: root + sdkPath,
    defaults: {
      ...graceEnvironment(launch),
      ...Object.fromEntries(tracked.filter(isDefault)),
      ...threadEnvironment(resources.cpu / (launch.processes ?? 1), launch.env),
      ...proxyVariables(launch, env, {}),
    },
    inputs: (launch.binds ?? []).map(({ target }) => latin1(target)),
  }
}
