// The few calls and fields of the Kubernetes API that the submitter uses.
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { text } from 'node:stream/consumers'
import { guardedLookup } from '../../net/link-local-guard.ts'
import type { Access } from './kubeconfig.ts'

export interface Stored {
  metadata: {
    name: string
    uid: string
    labels?: Record<string, string>
    annotations?: Record<string, string>
    deletionTimestamp?: string
  }
}

interface Explained {
  reason?: string
  message?: string
}

export interface Pod extends Stored {
  status: Explained & {
    phase: string
    podIP?: string
    conditions?: (Explained & { type: string; status: string })[]
    containerStatuses?: {
      name: string
      state: { waiting?: Explained; terminated?: Explained & { exitCode: number } }
    }[]
  }
}

export interface TrainingJob extends Stored {
  status?: { conditions?: (Explained & { type: string; status: string })[] }
}

export interface Resources {
  networkpolicies: Stored
  pytorchjobs: TrainingJob
  tfjobs: TrainingJob
  services: Stored
  secrets: Stored
  pods: Pod
  jobs: Stored & {
    spec: { completions: number }
    status: { failedIndexes?: string; completedIndexes?: string }
  }
  events: Explained & { involvedObject: { uid: string } }
}
type Resource = keyof Resources

const groups: Partial<Record<string, string>> = {
  jobs: 'batch',
  networkpolicies: 'networking.k8s.io',
  pytorchjobs: 'kubeflow.org',
  tfjobs: 'kubeflow.org',
}
/** Returns the API group of a resource. That of the core resources is ''. */
export const groupOf = (resource: string): string => groups[resource] ?? ''

export class ApiError extends Error {
  readonly status: number
  /** Not set for 401 and 403, which a full quota or a starting API server also causes. */
  readonly permanent: boolean

  constructor(status: number, message: string) {
    super(`Kubernetes answered ${status}: ${message.slice(0, 1000)}`)
    this.status = status
    this.permanent = [400, 413, 422].includes(status)
  }
}

/** Returns a rejection handler that ignores these HTTP statuses. */
export function ignore(...statuses: number[]): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof ApiError && statuses.includes(error.status))) throw error
  }
}

export class Api {
  readonly namespace: string
  readonly #access: Access

  constructor(access: Access, namespace: string) {
    this.#access = access
    this.namespace = namespace
  }

  async list<R extends Resource>(resource: R, query: Record<string, string>): Promise<Resources[R][]> {
    const path = `${this.#path(resource)}?${new URLSearchParams(query).toString()}`
    return (await this.call<{ items: Resources[R][] }>('GET', path)).items
  }

  create(resource: Resource, object: object, options: { dryRun?: 'All' } = {}): Promise<Stored> {
    const query = new URLSearchParams({ fieldValidation: 'Strict', ...options })
    return this.call('POST', `${this.#path(resource)}?${query.toString()}`, object)
  }

  /** Without the propagation policy, the pods of a Job would keep running. */
  async delete(resource: Resource, name: string): Promise<void> {
    await this.call('DELETE', `${this.#path(resource)}/${name}?propagationPolicy=Background`).catch(
      ignore(404),
    )
  }

  /** Returns the end of a container's log, or '' if the container has not started. */
  async log({ metadata }: Pod, container: string): Promise<string> {
    const path = `${this.#path('pods')}/${metadata.name}/log?container=${container}&tailLines=20&limitBytes=8192`
    return (await this.call<string>('GET', path).catch(ignore(400))) ?? ''
  }

  async call<T>(method: string, path: string, body?: object): Promise<T> {
    const { server } = this.#access
    const options = { ...(await this.#access.options()), method, lookup: guardedLookup() as never }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const signal = AbortSignal.timeout(20_000)
      request(server + path, { ...options, signal }, resolve)
        .on('error', ({ message }) =>
          reject(
            new Error(`Cannot reach Kubernetes at ${server}: ${signal.aborted ? 'timed out' : message}`),
          ),
        )
        .setHeader('content-type', 'application/json')
        .end(JSON.stringify(body))
    })
    const { statusCode = 500, statusMessage = '', headers } = response
    const content = await text(response)
    const answer: unknown = headers['content-type']?.includes('json') ? JSON.parse(content) : content
    if (statusCode >= 300) throw new ApiError(statusCode, (answer as Explained).message ?? statusMessage)
    return answer as T
  }

  #path(resource: Resource): string {
    const group = groupOf(resource)
    return `${group ? `/apis/${group}` : '/api'}/v1/namespaces/${this.namespace}/${resource}`
  }
}
