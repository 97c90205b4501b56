// The files, environment and command of a remote task. They follow those of a container (../docker/spec.ts).
import { lstat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { isWithin } from '../../../../contract/index.ts'
import { toolsPath } from '../../../../contract/kernels/kernel.ts'
import { shippedFiles } from '../../../daemon/shipped-files.ts'
import { firstBootstrap } from '../../environment/bootstrap.ts'
import { homeOf, personEnvironment } from '../../environment/task-user.ts'
import type { Bind, Launch } from '../../attempt/runtime.ts'
import { supervisorArguments } from '../../environment/grace.ts'
import { taskCommand } from '../../environment/script.ts'
import { visibleDevices } from '../../environment/gpus.ts'
import { workdirOf } from '../../environment/workdir.ts'
import { latin1 } from './files.ts'
import { variableGroups } from '../../environment/variables.ts'

export const secretsPath = '/run/secrets'
const caPath = '/run/submarine/ca.pem'
const sdkPath = `${toolsPath}/python`
/** An empty directory at one of these paths would break the image. */
const systemPath = /^\/(etc|bin|lib|run|var|usr(\/.*)?)?$/

/** Returns what is copied to the task, in order. */
export const copiesOf = (launch: Launch): Omit<Bind, 'readOnly'>[] => [
  { source: launch.codeFolder, target: '/code' },
  { source: launch.outputFolder, target: '/output' },
  ...[...new Set(Object.values(shippedFiles.tools))].map((source) => ({ source, target: toolsPath })),
  ...shippedFiles.pythonPath.map((source) => ({ source, target: sdkPath })),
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
export function commandOf(launch: Launch, site: Site): object {
  const { root, directories } = site
  const isOurs = (path: string) => path === '/inputs' || directories.some((one) => isWithin(path, one))
  const moved = (text: string) =>
    text.replace(/(?<=^|[\s=:,<>('"])\/[\w./-]+/g, (path) => (isOurs(path) ? root + path : path))
  const command = taskCommand(launch.command, launch.entrypoint)
  const cwd = workdirOf(launch) ?? (launch.withoutCode && !root ? '' : '/code')
  return {
    command: [...firstBootstrap(launch, true), ...(launch.entrypoint ?? []), ...command].map(moved),
    supervisor: supervisorArguments(root + toolsPath, 'host'),
    cwd: moved(cwd),
    ...variablesOf(launch, site, moved),
    sdk: root + sdkPath,
    inputs: (launch.binds ?? []).map(({ target }) => latin1(target)),
  }
}

/** `moved` puts the site's root before the paths in a text. */
function variablesOf(launch: Launch, { root, apiPort, token }: Site, moved: (text: string) => string) {
  const { PATH: _path, ...user } = personEnvironment(launch.person)
  const secrets = launch.secrets && {
    ...launch.secrets,
    env: mapValues(launch.secrets.env, (value) => (value.startsWith(secretsPath) ? root + value : value)),
  }
  const { limits, own, clients, proxy } = variableGroups(
    { ...launch, env: mapValues(launch.env, moved), secrets },
    {
      // The helper adds the SDK, because only the task's shell knows the image's PYTHONPATH.
      paths: { output: `${root}/output`, sdk: '', secrets: secrets && root + secretsPath, ca: root + caPath },
      user: mapValues(user, moved),
      enforced: {
        ...(!launch.resources.gpu && visibleDevices([], 'nvidia')),
        SUBMARINE_API: `https://127.0.0.1:${apiPort}`,
        SUBMARINE_TOKEN: token,
      },
      site: {},
    },
  )
  // The image's own key or address for wandb or OpenAI must not be replaced, and only the task's shell knows them.
  const { defaults = [], env = [] } = Object.groupBy(Object.entries(clients), ([name]) =>
    /^(WANDB|OPENAI|NODE)_/.test(name) && !(name in own) ? 'defaults' : 'env',
  )
  return {
    env: { ...Object.fromEntries(env), ...(!launch.env['PYTHONPATH'] && { PYTHONPATH: undefined }) },
    defaults: {
      ...limits,
      ...Object.fromEntries(defaults),
      ...proxy,
      ...(launch.kernels?.names.length && { BASH_ENV: `${root}${toolsPath}/login-bash.sh` }),
    },
  }
}

const mapValues = (variables: Launch['env'], change: (value: string) => string) =>
  Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, change(value)]))
