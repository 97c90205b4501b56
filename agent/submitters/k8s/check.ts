import { randomBytes } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import type { Finding, Helper } from '../../../contract/submitter.ts'
import { type Api, ApiError, groupOf, ignore } from './api.ts'
import { installedResources, trainingJob, trainingKinds, type TrainingResource } from './kubeflow.ts'
import { helperPod, keys, ownedBy, type Settings } from './objects.ts'
import { readReplicas } from './status.ts'

type Result = [status: Finding['status'], detail: string]

const needed = {
  jobs: ['create', 'list', 'delete'],
  services: ['create', 'list', 'delete'],
  secrets: ['create'],
  pods: ['list', 'delete'],
  'pods/log': ['get'],
  events: ['list'],
}
const probeSeconds = 90
const operatorSeconds = 20
const probeName = () => `submarine-check-${randomBytes(6).toString('hex')}`

/** Runs the checks in order, up to the first that fails. */
export async function check(
  api: Api,
  settings: Settings,
  helper: Helper,
  progress?: (step: string) => void,
): Promise<Finding[]> {
  const steps = {
    Connection: () => version(api),
    Permissions: () => permissions(api),
    GPUs: () => gpus(api, settings.gpu_resource),
    Isolation: () => isolation(api),
    Kubeflow: () => kubeflow(api, settings),
    Agents: () => {
      progress?.('Starting a test pod')
      return probe(api, settings, helper)
    },
  }
  const findings: Finding[] = []
  for (const [name, step] of Object.entries(steps)) {
    const [status, detail] = await step().catch((error: Error): Result => ['failed', error.message])
    findings.push({ name, status, detail })
    if (status === 'failed') break
  }
  return findings
}

async function version(api: Api): Promise<Result> {
  const { minor, gitVersion } = await api.call<{ minor: string; gitVersion: string }>('GET', '/version')
  // Older versions drop backoffLimitPerIndex, and would run a failed pod again.
  if (parseInt(minor) < 29)
    return ['failed', `Kubernetes ${gitVersion} is too old. Upgrade it to 1.29 or newer.`]
  return ['ok', `Connected to Kubernetes ${gitVersion}.`]
}

/** Returns a sentence that names the permissions that the account lacks, if any. */
async function missingOf(api: Api, wanted: Record<string, string[]>): Promise<string | undefined> {
  const { namespace } = api
  const missing: string[] = []
  for (const [name, verbs] of Object.entries(wanted)) {
    const [resource, subresource] = name.split('/')
    for (const verb of verbs) {
      const resourceAttributes = { namespace, group: groupOf(name), resource, subresource, verb }
      const { status } = await api.call<{ status: { allowed: boolean } }>(
        'POST',
        '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews',
        { spec: { resourceAttributes } },
      )
      if (!status.allowed) missing.push(`${verb} ${name}`)
    }
  }
  if (missing.length === 0) return undefined
  return `Missing in namespace ${namespace}: ${missing.join(', ')}. Check the namespace, or apply the Role from /docs/admin/kubernetes in the console.`
}

async function permissions(api: Api): Promise<Result> {
  const missing = await missingOf(api, needed)
  return missing ? ['failed', missing] : ['ok', `The account can run jobs in namespace ${api.namespace}.`]
}

async function isolation(api: Api): Promise<Result> {
  const missing = await missingOf(api, { networkpolicies: ['create'] })
  if (missing)
    return ['warning', `Jobs get no NetworkPolicy, so other pods can reach their ports. ${missing}`]
  return ['ok', 'Each job gets a NetworkPolicy. Whether your network plug-in enforces it was not checked.']
}

async function kubeflow(api: Api, settings: Settings): Promise<Result> {
  const fallback = 'Distributed experiments run as Kubernetes Jobs.'
  const installed = await installedResources(api)
  if (installed.length === 0) return ['ok', `The training operator is not installed. ${fallback}`]
  const missing = await missingOf(api, Object.fromEntries(installed.map((one) => [one, needed.jobs])))
  if (missing) return ['warning', `The training operator is installed, but not used. ${missing}`]
  for (const resource of installed) {
    const { kind } = trainingKinds[resource]
    try {
      if (await operatorHandles(api, settings, resource)) continue
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      return ['warning', `A test ${kind} was refused. ${fallback} ${error.message}`]
    }
    return [
      'failed',
      `No training operator handled a test ${kind} in ${operatorSeconds} seconds, so such jobs cannot start. Start the operator, or remove ${resource} from the Role.`,
    ]
  }
  return [
    'ok',
    `The training operator handles ${installed.map((one) => trainingKinds[one].kind).join(' and ')}.`,
  ]
}

/** The test job is suspended, so it gets a status but no pods. */
async function operatorHandles(api: Api, settings: Settings, resource: TrainingResource): Promise<boolean> {
  const name = probeName()
  const size = { cpu: 0.1, memory: 2 ** 27, gpus: 0 }
  const role = { ...size, name: 'worker', image: settings.helper_image, directories: [], tokens: [''] }
  const job = { name, workload: 'check', user: { name: 'nobody', uid: 65534 }, roles: [role] }
  await api.create(resource, trainingJob(resource, settings, job, undefined, { suspend: true }))
  try {
    for (const deadline = Date.now() + operatorSeconds * 1000; Date.now() < deadline; await setTimeout(500))
      if ((await api.list(resource, { fieldSelector: `metadata.name=${name}` }))[0]?.status) return true
    return false
  } finally {
    await api.delete(resource, name)
  }
}

async function gpus(api: Api, resource: string): Promise<Result> {
  type Nodes = { items: { status: { allocatable?: Record<string, string> } }[] }
  const nodes = await api.call<Nodes>('GET', '/api/v1/nodes').catch(ignore(403))
  if (!nodes) return ['warning', 'Cannot count the GPUs, because the account may not list nodes.']
  const counts = nodes.items.map(({ status }) => Number(status.allocatable?.[resource] ?? 0))
  const total = counts.reduce((sum, count) => sum + count, 0)
  if (total > 0) return ['ok', `${total} allocatable, at most ${Math.max(...counts)} on one node.`]
  return ['warning', `No node offers ${resource}. Install the device plugin, or set gpu_resource.`]
}

async function probe(api: Api, settings: Settings, helper: Helper): Promise<Result> {
  const name = probeName()
  const job = await api.create('jobs', {
    metadata: { name },
    spec: {
      completionMode: 'Indexed',
      completions: 1,
      backoffLimit: 0,
      // With these, Kubernetes deletes the probe even if this process is killed.
      activeDeadlineSeconds: 2 * probeSeconds,
      ttlSecondsAfterFinished: 60,
      template: { spec: helperPod(settings, name, 65534, ['--probe']) },
    },
  })
  try {
    await api.create('secrets', { metadata: ownedBy('Job', job), stringData: helper.files })
    for (const deadline = Date.now() + probeSeconds * 1000; ; await setTimeout(1000)) {
      const { replicas, pods } = await readReplicas(api, `${keys.jobUid}=${job.metadata.uid}`)
      const { state, exitCode, cause, detail = '' } = replicas[0] ?? {}
      if (exitCode === 0) return ['ok', 'A test pod reached an agent.']
      if (cause === 'image_pull')
        return [
          'failed',
          `Cannot pull ${settings.helper_image}. Set helper_image or image_pull_secret. ${detail}`,
        ]
      if (state === 'ended' && pods[0]) {
        const log = (await api.log(pods[0], 'helper')).trim()
        return [
          'failed',
          `A test pod reached no agent. Open the firewall, or set --agent-url. ${log || detail}`,
        ]
      }
      if (Date.now() > deadline)
        return ['failed', `A test pod did not finish in ${probeSeconds} seconds. ${detail}`]
    }
  } finally {
    await api.delete('jobs', name)
  }
}
