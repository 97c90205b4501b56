// Runs each job as a YARN service. A job's directory in HDFS is created first and deleted last, so it lists our jobs.
import { hash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { text } from 'node:stream/consumers'
import type { Connection, Job, Replica, ReplicaStatus } from '../../../contract/submitter.ts'
import { loadedLibrary } from '../../node/environment/host-libraries.ts'
import { Hadoop, HadoopError, ignoreMissing } from './hadoop.ts'
import {
  component,
  componentName,
  definition,
  failureIn,
  launchFailureIn,
  type Service,
  startScript,
} from './service.ts'
import { parseSettings, permanent, type Settings } from './settings.ts'
import { archive, Staging } from './staging.ts'

type Roles = [name: string, replicas: number][]

interface Application {
  readonly id: string
  readonly state: string
  readonly diagnostics?: string
  readonly amContainerLogs?: string
}

interface Metrics {
  readonly activeNodes: number
  readonly totalClusterResourcesAcrossPartition?: {
    resourceInformations?: { resourceInformation: { name: string; value: number }[] }
  }
}

export const noGpus = "No NodeManager offers yarn.io/gpu. Enable YARN's GPU plug-in to use GPUs."
const services = '/app/v1/services'
const hasEnded = ({ state }: Application) => ['FINISHED', 'FAILED', 'KILLED'].includes(state)

export class Jobs {
  readonly hadoop: Hadoop
  readonly staging: Staging
  readonly #connection: Connection
  readonly #settings: Settings

  constructor(connection: Connection) {
    this.#connection = connection
    this.#settings = parseSettings(connection)
    this.hadoop = new Hadoop(connection, this.#settings)
    this.staging = new Staging(this.hadoop.hdfs, connection.owner)
  }

  /** `gpus` is null if YARN has no such resource type, and undefined if it does not tell. */
  async capacity() {
    const { clusterMetrics } = await this.hadoop.yarn<{ clusterMetrics: Metrics }>(
      'GET',
      '/ws/v1/cluster/metrics',
    )
    const all = clusterMetrics.totalClusterResourcesAcrossPartition?.resourceInformations?.resourceInformation
    const gpus = all && (all.find(({ name }) => name === 'yarn.io/gpu')?.value ?? null)
    return { activeNodes: clusterMetrics.activeNodes, gpus }
  }

  /** With `isProbe`, the helper only tests its connection. */
  async submit(job: Job, isProbe = false): Promise<void> {
    if (await this.#service(job.name)) return
    if (job.roles.some(({ gpus }) => gpus) && (await this.capacity()).gpus === null) throw permanent(noGpus)
    await this.staging.mkdir()
    await this.staging.mkdir(`jobs/${job.name}`)
    const roles: Roles = job.roles.map(({ name, tokens }) => [name, tokens.length])
    await this.staging.write(job.name, 'roles.json', JSON.stringify(roles))
    const node = await this.staging.writeNode(job.name)
    const libatomic = await loadedLibrary('libatomic')
    const libraries: Record<string, Buffer> = libatomic ? { 'libatomic.so.1': await readFile(libatomic) } : {}
    const components = []
    for (const [position, role] of job.roles.entries()) {
      const options = `--token-file "$PWD/helper/token-$1" --state "$PWD/state" --spawn${role.image ? ' --expect-image' : ''}`
      const files = archive({
        ...this.#connection.helper.files,
        ...libraries,
        ...Object.fromEntries(role.tokens.map((token, index) => [`token-${index}`, token])),
        'start.sh': startScript(isProbe ? '--probe' : options),
      })
      const name = componentName(role.name, position)
      components.push(
        component(name, role, { node, helper: await this.staging.write(job.name, `${name}.tar`, files) }),
      )
    }
    const names = { name: this.#serviceName(job.name), description: `${job.workload} of ${job.user.name}` }
    await this.hadoop
      .yarn('POST', services, { ...names, ...definition(this.#settings, components) })
      .catch(explainRefusal)
    // The job was stopped meanwhile, and nothing would find this service again.
    if (!(await this.staging.jobs()).includes(job.name)) await this.stop(job.name)
  }

  /** An application master that cannot be asked must not hide the other jobs, or prevent its own deletion. */
  async observe(job: string) {
    const replicas = await this.statuses(job).catch(async (error: unknown) => {
      if (!(error instanceof HadoopError && error.status === 500)) throw error
      const unknown = { job, state: 'pending', detail: error.message } as const
      return (await this.#replicas(job)).map(({ role, index }) => ({ ...unknown, role, index }))
    })
    return { name: job, replicas }
  }

  /** Returns nothing until the job has been submitted. */
  async statuses(job: string): Promise<ReplicaStatus[]> {
    const service = await this.#service(job)
    if (!service?.id) return []
    const { app } =
      (await this.hadoop
        .yarn<{ app?: Application }>('GET', `/ws/v1/cluster/apps/${service.id}`)
        .catch(ignoreMissing)) ?? {}
    const replicas = await this.#replicas(job, service)
    const needsLog = replicas.some(({ container }) => !container || container.state === 'FAILED')
    const log = app?.state === 'RUNNING' && needsLog ? await this.#masterLog(app).catch(() => '') : ''
    return replicas.map(({ container, instance, ...replica }): ReplicaStatus => {
      const detail =
        `YARN ${service.id} is ${app?.state ?? 'unknown'}. ${app?.diagnostics?.replace(/^\[.*?\] | Details :.*/g, '') ?? ''}`
          .trim()
          .slice(0, 1000)
      if (!app || hasEnded(app)) return { ...replica, state: 'ended', cause: 'failed', detail }
      const refusal = launchFailureIn(log, instance)
      if (refusal) return { ...replica, state: 'ended', cause: 'failed', detail: refusal }
      if (!container) return { ...replica, state: 'pending', detail: `Waiting for a container. ${detail}` }
      if (container.state === 'SUCCEEDED') return { ...replica, state: 'ended', exitCode: 0 }
      if (container.state === 'FAILED') return { ...replica, state: 'ended', ...failureIn(log, container.id) }
      return { ...replica, state: 'running', address: container.bare_host }
    })
  }

  async logs({ job, role, index }: Replica): Promise<string> {
    const replicas = await this.#replicas(job, await this.#service(job))
    const container = replicas.find((one) => one.role === role && one.index === index)?.container
    if (!container) return ''
    type Nodes = { nodes?: { node?: { nodeHostName: string; nodeHTTPAddress: string }[] } }
    const { nodes } = await this.hadoop.yarn<Nodes>('GET', '/ws/v1/cluster/nodes?states=RUNNING')
    const host = nodes?.node?.find(
      ({ nodeHostName }) => nodeHostName === container.bare_host,
    )?.nodeHTTPAddress
    if (!host) return ''
    const tail = (file: string) => this.#tail(host, container.id, file, 4000)
    return `${await tail('stdout.txt')}\n${await tail('stderr.txt')}`.trim()
  }

  async stop(job: string): Promise<void> {
    const name = this.#serviceName(job)
    await this.hadoop.yarn('DELETE', `${services}/${name}`).catch(async (error: Error) => {
      // If the ResourceManager failed during the submission, the service does not know its application.
      if (error.message.includes('still running')) await this.#kill(name)
      if (!error.message.includes("doesn't exist")) ignoreMissing(error)
    })
    await this.staging.delete(job)
  }

  async #kill(name: string): Promise<void> {
    const { apps } = await this.hadoop.yarn<{ apps?: { app?: Application[] } }>(
      'GET',
      `/ws/v1/cluster/apps?applicationTags=name: ${name}`,
    )
    for (const { id } of apps?.app ?? [])
      await this.hadoop.yarn('PUT', `/ws/v1/cluster/apps/${id}/state`, { state: 'KILLED' })
  }

  /** The name is short because it becomes a part of a host name. */
  #serviceName(job: string): string {
    return `submarine-${hash('sha256', `${this.#connection.owner}/${job}`).slice(0, 12)}`
  }

  #service(job: string): Promise<Service | undefined> {
    return this.hadoop.yarn<Service>('GET', `${services}/${this.#serviceName(job)}`).catch(ignoreMissing)
  }

  async #replicas(job: string, service?: Service) {
    const roles = ((await this.staging.readJson(job, 'roles.json')) ?? []) as Roles
    const containers = service?.components?.flatMap((one) => one.containers ?? []) ?? []
    const byName = new Map(containers.map((one) => [one.component_instance_name, one]))
    return roles.flatMap(([role, length], position) =>
      Array.from({ length }, (_, index) => {
        const instance = `${componentName(role, position)}-${index}`
        return { job, role, index, instance, container: byName.get(instance) }
      }),
    )
  }

  async #masterLog({ amContainerLogs = '' }: Application): Promise<string> {
    const { host, pathname } = new URL(amContainerLogs)
    return this.#tail(host, /container_\w+/.exec(pathname)?.[0] ?? '', 'serviceam.log', 256_000)
  }

  /** Reads the end of a container's log file from its NodeManager. */
  async #tail(host: string, container: string, file: string, bytes: number): Promise<string> {
    const url = new URL(
      `//${host}/ws/v1/node/containers/${container}/logs/${file}?size=-${bytes}`,
      this.#settings.url,
    )
    const page = await this.hadoop.request('GET', url).then(text, ignoreMissing)
    return /LogContents:\n(.*?)End of LogType:/s.exec(page ?? '')?.[1]?.trim() ?? ''
  }
}

/** YARN answers with HTTP 500 both for outages and for requests that can never succeed. */
function explainRefusal(error: unknown): void {
  if (!(error instanceof HadoopError)) throw error
  if (/already (taken|exists)/.test(error.message)) return
  if (error.status === 404)
    throw permanent(
      'The YARN services API is disabled. Set yarn.webapp.api-service.enable=true on the ResourceManager.',
    )
  const isInvalid = /unknown queue|leaf queue|permission|larger than|invalid resource|unknown resource/i.test(
    error.message,
  )
  throw error.status === 400 || isInvalid ? permanent(error.message) : error
}
