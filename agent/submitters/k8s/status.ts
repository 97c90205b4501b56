// Translates the state of Jobs and pods.
import type { ReplicaStatus } from '../interface.ts'
import type { Api, Pod, Resources, Stored } from './api.ts'
import { keys } from './objects.ts'

type Status = Omit<ReplicaStatus, 'job' | 'role' | 'index'>

const deleted: Status = { state: 'ended', cause: 'evicted', detail: 'The pod was deleted.' }
const pullFailures = ['ErrImagePull', 'ImagePullBackOff', 'InvalidImageName', 'RegistryUnavailable']

export const jobOf = ({ metadata }: Stored): string => metadata.labels?.[keys.job] ?? ''

/** Returns the status of each index of the Jobs with the given labels, and their pods. */
export async function readReplicas(
  api: Api,
  labelSelector: string,
): Promise<{ replicas: ReplicaStatus[]; pods: Pod[] }> {
  const jobs = await api.list('jobs', { labelSelector })
  const pods = await api.list('pods', { labelSelector })
  const podAt = new Map(
    pods.map((pod) => [`${pod.metadata.labels?.[keys.jobUid]}/${pod.metadata.labels?.[keys.index]}`, pod]),
  )
  const replicas: ReplicaStatus[] = []
  let warnings: Resources['events'][] | undefined
  for (const job of jobs) {
    const {
      metadata,
      spec,
      status: { failedIndexes, completedIndexes },
    } = job
    for (let index = 0; index < spec.completions; index++) {
      const pod = podAt.get(`${metadata.uid}/${index}`)
      const isOver = includes(failedIndexes, index) || includes(completedIndexes, index)
      let status: Status = pod ? statusOf(pod) : isOver ? deleted : { state: 'pending' }
      if (status.state === 'pending' && !status.detail) {
        // Only events explain why a pod was refused, or why its network or mounts failed.
        warnings ??= await api.list('events', { fieldSelector: 'type=Warning' }).catch(() => [])
        const detail = warnings.findLast(
          (event) => event.involvedObject.uid === (pod ?? job).metadata.uid,
        )?.message
        status = { ...status, detail, ...(detail?.includes(' quota: ') && { cause: 'quota' }) }
      }
      replicas.push({
        job: jobOf(job),
        role: metadata.annotations?.[keys.role] ?? '',
        index,
        address: pod?.status.podIP,
        ...status,
      })
    }
  }
  return { replicas, pods }
}

/** Tests a list such as "1,3-5". */
function includes(indexes: string | undefined, index: number): boolean {
  const ranges = [...(indexes ?? '').matchAll(/(\d+)(?:-(\d+))?/g)]
  return ranges.some(([, first, last = first]) => Number(first) <= index && index <= Number(last))
}

function statusOf({ metadata, status }: Pod): Status {
  const { phase, conditions = [], containerStatuses: containers = [] } = status
  const disruption = conditions.find((one) => one.type === 'DisruptionTarget' && one.status === 'True')
  if (metadata.deletionTimestamp || (phase === 'Failed' && (disruption || status.reason)))
    return { ...deleted, detail: status.message ?? disruption?.message ?? deleted.detail }

  for (const name of ['main', 'helper']) {
    const end = containers.find((container) => container.name === name)?.state.terminated
    if (!end) continue
    const { exitCode, reason, message } = end
    if (name === 'main' && reason === 'OOMKilled') return { state: 'ended', exitCode, cause: 'oom' }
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
