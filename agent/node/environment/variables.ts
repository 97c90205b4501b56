// Assembles the variables of a task for every runtime. docs/reference/task-environment.md lists them for users.
import path from 'node:path'
import { inputsPath } from '../../../contract/flows/pipeline.ts'
import { ticketFiles } from '../../../contract/index.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { linkTarget } from '../attempt/folders.ts'
import type { Launch } from '../attempt/runtime.ts'
import { cacheEnvironment } from '../host/cache/task-view.ts'
import { compileCaches } from './compile-caches.ts'
import { shareEnvironment } from './gpu-share.ts'
import { withoutDeviceVariables } from './gpus.ts'
import { graceEnvironment } from './grace.ts'
import { mirrorVariables } from './mirror.ts'
import { taskGateway } from './openai.ts'
import { proxyVariables } from './proxy.ts'
import { threadEnvironment } from './threads.ts'
import { consoleAddress, consoleUrlOf, withTracking } from './tracking.ts'
import { hubCacheVariables } from './hub-cache.ts'

type Variables = Readonly<Record<string, string>>

/** The facts about a task's surroundings that only its runtime knows. */
export interface TaskView {
  /** Paths as the task sees them. `bundle` and `settings` come from `writeCaBundle` and `writeMirrorSettings`. */
  readonly paths: {
    readonly output: string
    readonly sdk: string
    readonly secrets?: string
    readonly cache?: string
    readonly ca?: string | null
    readonly bundle?: string
    readonly settings?: string
  }
  /** The user's HOME, PATH and similar variables. */
  readonly user: Variables
  /** The image's own variables, if they are known before the start. */
  readonly image?: Variables
  /** The variables that make this image work. They override those of `user` and of the cache. */
  readonly forImage?: Variables
  /** The variables that neither the image nor the spec may change, such as the visible GPUs. */
  readonly enforced: Variables
  /** The source of the proxy settings. Default: the agent's variables. */
  readonly site?: Variables
}

/** Returns the first value of `Launch.env`: the variables of the spec, and those that tell a task which one it is. */
export function specVariables({ task, workload, record }: Attempt, context: RunnerContext): Variables {
  const { api, cluster, folders, node, runtime } = context
  const { array, call_endpoints, code, models: [model] = [], roles } = workload.spec
  const seen = (target: string) =>
    runtime.name === 'process'
      ? path.join(folders.of(task.id, task.attempt).code, linkTarget(target).slice('/code'.length))
      : target
  return {
    // Git refuses a repository that the task's user does not own.
    ...(code?.git && {
      GIT_CONFIG_COUNT: '1',
      GIT_CONFIG_KEY_0: 'safe.directory',
      GIT_CONFIG_VALUE_0: path.posix.join('/code', code.directory ?? ''),
    }),
    ...roles[task.role]?.env,
    SUBMARINE_API: api.url,
    SUBMARINE_TOKEN: record.token,
    SUBMARINE_CONSOLE: consoleUrlOf(api.url, consoleAddress(cluster.state(), node)),
    ...(call_endpoints && { SUBMARINE_GATEWAY: taskGateway(api.url) }),
    SUBMARINE_EXPERIMENT_ID: workload.id,
    SUBMARINE_TASK: task.id,
    SUBMARINE_ROLE: task.role,
    SUBMARINE_INDEX: String(task.index),
    SUBMARINE_REPLICAS: String(roles[task.role]?.replicas ?? 1),
    SUBMARINE_ATTEMPT: String(task.attempt),
    ...(array &&
      task.array_index !== undefined && {
        SUBMARINE_ARRAY_INDEX: String(task.array_index),
        SUBMARINE_ARRAY_COUNT: String(array.indices.length),
      }),
    ...(workload.child && { SUBMARINE_INPUTS: seen(inputsPath) }),
    ...(model && { SUBMARINE_MODEL: seen(model.target) }),
  }
}

/** Returns all variables of a task, apart from those that it inherits from its image. Call it right before the start. */
export function taskVariables(launch: Launch, view: TaskView): Variables {
  const { limits, own, clients, proxy } = variableGroups(launch, view)
  return { ...limits, ...own, ...clients, ...proxy }
}

/** Like `taskVariables`, in groups of rising precedence, for a runtime that learns the image's variables only later. */
export function variableGroups(
  launch: Launch,
  { paths, user, image, forImage, enforced, site }: TaskView,
): Record<'limits' | 'own' | 'clients' | 'proxy', Variables> {
  const own = {
    PYTHONUNBUFFERED: '1',
    ...user,
    ...(paths.cache && cacheEnvironment(paths.cache)),
    ...forImage,
    ...withoutDeviceVariables({ ...launch.env, ...launch.secrets?.env }),
    ...enforced,
    SUBMARINE_OUTPUT: paths.output,
    ...(paths.ca && { SUBMARINE_CA: paths.ca }),
    ...(paths.secrets && { SUBMARINE_SECRETS: paths.secrets }),
    ...(launch.secrets?.ticket && {
      KRB5CCNAME: `FILE:${paths.secrets}/${ticketFiles.cache}`,
      KRB5_CONFIG: `${paths.secrets}/${ticketFiles.config}`,
    }),
  }
  const given = { ...image, ...own }
  const cpuPerProcess = launch.resources.cpu / (launch.processes ?? 1)
  return {
    limits: {
      ...graceEnvironment(launch),
      ...threadEnvironment(cpuPerProcess, { ...image, ...launch.env }),
      ...shareEnvironment(launch, given),
      ...(paths.cache && compileCaches(launch, paths.cache, given)),
    },
    own,
    clients: {
      ...withTracking(own, paths, image),
      ...mirrorVariables(launch, given, paths),
      ...hubCacheVariables(launch, given, { cache: paths.cache, isContainer: !!image }),
    },
    proxy: proxyVariables(launch, given, site),
  }
}
