// The YARN services API: https://hadoop.apache.org/docs/stable/hadoop-yarn/hadoop-yarn-site/yarn-service/YarnServiceAPI.html
import type { JobRole, ReplicaStatus } from '../../../contract/submitter.ts'
import type { Settings } from './settings.ts'

export interface Service {
  /** The application ID. */
  readonly id?: string
  readonly components?: { containers?: Container[] }[]
}

interface Container {
  readonly id: string
  readonly component_instance_name: string
  readonly state: string
  readonly bare_host: string
}

/** The name is short because it becomes a part of a host name. */
export const componentName = (role: string, position: number) =>
  `r${position}-${role
    .toLowerCase()
    .replace(/[^a-z\d]/g, '')
    .slice(0, 10)}`

/** Returns the script that starts the helper. Its argument is the replica's index. */
export const startScript = (options: string) => `node=./node
# Small images lack libatomic.
$node --version >/dev/null 2>&1 || export LD_LIBRARY_PATH="\${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$PWD/helper"
$node --version >/dev/null || node=node
if ! command -v $node >/dev/null; then
  echo "The agent's Node.js needs Linux on ${process.arch} with glibc 2.28 or newer. Install Node.js 26 in the image." >&2
  exit 127
fi
# YARN sets a locale that may not be installed.
unset LC_ALL LANGUAGE
export LANG=C.UTF-8
mkdir -m 700 state
exec $node helper/helper.mjs ${options}
`

/** `files` are paths in HDFS. */
export function component(name: string, role: JobRole, files: { node: string; helper: string }) {
  return {
    name,
    number_of_containers: role.tokens.length,
    launch_command: 'sh helper/start.sh ${COMPONENT_ID}',
    restart_policy: 'NEVER',
    ...(role.image && { artifact: { type: 'DOCKER', id: role.image } }),
    resource: {
      cpus: Math.max(1, Math.ceil(role.cpu)),
      // The helper runs in the same container.
      memory: `${Math.ceil(role.memory / 1024 ** 2) + 128}`,
      ...(role.gpus > 0 && { additional: { 'yarn.io/gpu': { value: role.gpus } } }),
    },
    configuration: {
      files: [
        // A NodeManager caches private files, and deletes the others with the application.
        { type: 'STATIC', src_file: files.node, dest_file: 'node', visibility: 'PRIVATE' },
        { type: 'ARCHIVE', src_file: files.helper, dest_file: 'helper', visibility: 'APPLICATION' },
      ],
    },
  }
}

/** YARN forgets a service's containers when all components have ended. This empty one never ends. */
const keepAlive = {
  name: 'keep-alive',
  number_of_containers: 0,
  launch_command: 'true',
  restart_policy: 'ALWAYS',
  resource: { cpus: 1, memory: '128' },
}

export const definition = (settings: Settings, components: object[]) => ({
  version: '1',
  queue: settings.queue,
  kerberos_principal: { principal_name: settings.service_principal, keytab: settings.service_keytab },
  components: [...components, keepAlive],
  configuration: {
    properties: {
      // A second application master could start a replica again.
      'yarn.service.am-restart.max-attempts': '1',
      'yarn.service.default-readiness-check.enabled': 'false',
      'docker.network': 'host',
    },
  },
})

/** The values of YARN's ContainerExitStatus. */
const causes: Record<string, ReplicaStatus['cause']> = {
  '-100': 'evicted',
  '-102': 'evicted',
  '-103': 'oom',
  '-104': 'oom',
}

/** Finds why the application master could not launch a container. The API omits such a container. */
export const launchFailureIn = (log: string, instance: string) =>
  new RegExp(`COMPINSTANCE ${instance} .*(Failed to launch container.*\\n.{0,500})`)
    .exec(log)?.[1]
    ?.replace('\n', ' ')

/** Finds why a container failed in the log of the application master. The API does not tell. */
export function failureIn(log: string, container: string): Partial<ReplicaStatus> {
  const report = log.split(`[ContainerId: ${container},`)[1] ?? ''
  const [, detail = '', status = ''] = /Diagnostics: (.*?), ExitStatus: (-?\d+)/s.exec(report) ?? []
  return {
    cause: causes[status] ?? 'failed',
    detail: detail.trim().slice(0, 1000) || `YARN container ${container} failed.`,
    ...(Number(status) > 0 && { exitCode: Number(status) }),
  }
}
