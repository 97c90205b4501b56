// Translates the state of Jobs, PyTorchJobs, TFJobs and pods.
import type { ReplicaStatus } from '../../../contract/submitter.ts'
import { type Api, ignore, type Pod, type Resources, type Stored, type TrainingJob } from './api.ts'
import { storedReplicas, type TrainingResource, trainingResources } from './kubeflow.ts'
import { keys } from './objects.ts'

type Status = Omit<ReplicaStatus, 'job' | 'role' | 'index'>

const deleted: Status = { state: 'ended', cause: 'evicted', detail: 'The pod was deleted.' }
const pullFailures = ['ErrImagePull', 'ImagePullBackOff', 'InvalidImageName', 'RegistryUnavailable']

export const jobOf = ({ metadata }: Stored): string => metadata.labels?.[keys.job] ?? ''

export const mainContainerOf = ({ metadata }: Pod): string => metadata.annotations?.[keys.container] ?? 'main'

/** Returns the Kubeflow resources that run the jobs of these Services. */
export const resourcesOf = (services: readonly Stored[]): TrainingResource[] =>
  trainingResources.filter((one) =>
    services.some(({ metadata }) => metadata.annotations?.[keys.resource] === one),
  )

/** A replica, the object that creates its pod, and its status for as long as it has no pod. */
interface Slot {
  readonly role: string
  readonly index: number
  readonly owner: Stored
  readonly pod: Pod | undefined
  readonly withoutPod: Status
}

/** Returns the replicas of the Jobs and `resources` with the given labels, the pod of each, and all pods. */
export async function readReplicas(api: Api, labelSelector: string, resources: TrainingResource[] = []) {
  const jobs = await api.list('jobs', { labelSelector })
  const trainingJobs: [TrainingResource, TrainingJob][] = []
  for (const resource of resources)
    // Other jobs must not suffer if the operator or the permission has been removed since.
    for (const one of (await api.list(resource, { labelSelector }).catch(ignore(403, 404))) ?? [])
      trainingJobs.push([resource, one])
  const pods = await api.list('pods', { labelSelector })
  const podAt = new Map(pods.map((pod) => [podKey(pod), pod]))
  const slots = [
    ...jobs.flatMap((job) => slotsOfJob(job, podAt)),
    ...trainingJobs.flatMap(([resource, job]) => slotsOfTrainingJob(resource, job, podAt)),
  ]
  const podOf = new Map<ReplicaStatus, Pod | undefined>()
  let warnings: Resources['events'][] | undefined
  for (const { role, index, owner, pod, withoutPod } of slots) {
    let status = pod ? statusOf(pod) : withoutPod
    if (status.state === 'pending' && !(pod && status.detail)) {
      // Only events explain why a pod was refused, or why its network or mounts failed.
      warnings ??= await api.list('events', { fieldSelector: 'type=Warning' }).catch(() => [])
      const { uid } = (pod ?? owner).metadata
      const detail = warnings.findLast((event) => event.involvedObject.uid === uid)?.message ?? status.detail
      status = { ...status, detail, ...(detail?.includes(' quota: ') && { cause: 'quota' }) }
    }
    const where = { address: pod?.status.podIP, instance: pod?.metadata.uid }
    podOf.set({ job: jobOf(owner), role, index, ...where, ...status }, pod)
  }
  return { replicas: [...podOf.keys()], podOf, pods }
}

/** The pods of a Job have random names. */
const podKey = ({ metadata: { name, labels = {} } }: Pod) =>
  labels[keys.jobUid] ? `${labels[keys.jobUid]}/${labels[keys.index]}` : name

function slotsOfJob(owner: Resources['jobs'], podAt: Map<string, Pod>): Slot[] {
  const { metadata, spec, status } = owner
  return Array.from({ length: spec.completions }, (_, index) => {
    const isOver = includes(status.failedIndexes, index) || includes(status.completedIndexes, index)
    const role = metadata.annotations?.[keys.role] ?? ''
    const pod = podAt.get(`${metadata.uid}/${index}`)
    return { role, index, owner, pod, withoutPod: isOver ? deleted : { state: 'pending' } }
  })
}

function slotsOfTrainingJob(resource: TrainingResource, owner: TrainingJob, podAt: Map<string, Pod>): Slot[] {
  const has = (...types: string[]) =>
    owner.status?.conditions?.find(({ type, status }) => status === 'True' && types.includes(type))
  const detail =
    has('Suspended')?.message ??
    "Kubeflow's training operator has not created the pod. If this lasts, an admin can run `submarine cluster compute check`."
  const withoutPod: Status = has('Succeeded', 'Failed') ? deleted : { state: 'pending', detail }
  return storedReplicas(resource, owner).map(({ podName, ...replica }) => ({
    ...replica,
    owner,
    pod: podAt.get(podName),
    withoutPod,
  }))
}

/** Tests a list such as "1,3-5". */
function includes(indexes: string | undefined, index: number): boolean {
  const ranges = [...(indexes ?? '').matchAll(/(\d+)(?:-(\d+))?/g)]
  return ranges.some(([, first, last = first]) => Number(first) <= index && index <= Number(last))
}

function statusOf(pod: Pod): Status {
  const { metadata, status } = pod
  const { phase, conditions = [], containerStatuses: containers = [] } = status
  const disruption = conditions.find((one) => one.type === 'DisruptionTarget' && one.status === 'True')
  if (metadata.deletionTimestamp || (phase === 'Failed' && (disruption || status.reason)))
    return { ...deleted, detail: status.message ?? disruption?.message ?? deleted.detail }

  for (const name of [mainContainerOf(pod), 'helper']) {
    const end = containers.find((container) => container.name === name)?.state.terminated
    if (!end) continue
    const { exitCode, reason, message } = end
    if (name !== 'helper' && reason === 'OOMKilled') return { state: 'ended', exitCode, cause: 'oom' }
    if (exitCode === 0) return { state: 'ended', exitCode }
    return {
      state: 'ended',
      exitCode,
      cause: 'failed',
      detail: `The ${name} container ended: ${message ?? reason}`,
    }
  }
  if (phase === 'Running') return { state: 'running' }

  const unschedulable = conditions.find(({ reason }) => reason === 'Unschedulable')
  if (unschedulable) return { state: 'pending', cause: 'unschedulable', detail: unschedulable.message }
  const { reason = '', message } = containers.find(({ state }) => state.waiting?.message)?.state.waiting ?? {}
  return { state: 'pending', detail: message, ...(pullFailures.includes(reason) && { cause: 'image_pull' }) }
}
