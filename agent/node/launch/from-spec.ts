import {
  containerAsks,
  type WorkloadSpec,
  pinnedImage,
  ProblemError,
  type RoleSpec,
} from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { checkReader } from '../image-build/labels.ts'
import { digestToRun } from '../../state/images/image-builds.ts'
import type { State } from '../../state/state.ts'
import { uidOf, hostUserOf } from '../../state/users/user-ids.ts'
import { checkContainer } from '../../state/settings/policy.ts'
import { type Launch, StartFailure } from '../attempt/runtime.ts'
import { type Attempt, graceOf } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { specVariables } from '../environment/variables.ts'
import { mirrorsOf } from '../environment/mirror.ts'
import { appendNotes } from '../attempt/notes.ts'
import { clusterHosts } from '../environment/proxy.ts'
import { stateForOwner } from '../../state/users/session-jobs.ts'
import { hasNumberedAccount } from '../../migrations/rows/workloads.ts'

/** Pins the image to its digest at submission, if known, so that all tasks and attempts run the same image. */
function imageOf(state: State, role: RoleSpec | undefined): string | null {
  if (role?.image === undefined) return null
  const digest = digestToRun(state, role)
  if (role.image_build && !digest) throw new StartFailure('image_missing', message('image_build.incomplete'))
  return digest === undefined ? role.image : pinnedImage(role.image, digest)
}

/** Checks the container policy again, because it may have changed since submission. */
export function checkPolicy({ workload }: Attempt, { cluster }: RunnerContext): void {
  try {
    checkContainer(stateForOwner(cluster.state(), workload), workload.spec, workload.owner)
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error
    throw new StartFailure('policy_forbids', message('start.policy', { cause: error.message }), error)
  }
}

/** Whether the tasks form a gang. The tasks of an array are independent. */
const worksTogether = ({ roles, array }: WorkloadSpec): boolean =>
  !array && Object.values(roles).reduce((sum, { replicas }) => sum + replicas, 0) > 1

/** A start is repeated after an error or a restart of the agent. */
async function noteOnce(attempt: Attempt, context: RunnerContext, notes: readonly string[]): Promise<void> {
  if (!notes.length || attempt.record.hasStartNotes) return
  await attempt.remember({ hasStartNotes: true })
  await appendNotes(context, attempt.task.id, attempt.task.attempt, notes)
}

/** Returns the launch that the spec asks for, before any of the launch steps. Throws StartFailure. */
export function launchOf(attempt: Attempt, context: RunnerContext): Launch {
  const { task, workload, record } = attempt
  const { api, folders, cluster } = context
  checkPolicy(attempt, context)
  const role = workload.spec.roles[task.role]
  const directory = folders.of(task.id, task.attempt)
  return {
    task: task.id,
    attempt: task.attempt,
    workload: task.workload,
    image: imageOf(cluster.state(), role),
    checkImage: (labels) =>
      checkReader(
        stateForOwner(cluster.state(), workload),
        hostUserOf(workload),
        role?.image_digest ? pinnedImage(role.image ?? '', role.image_digest) : (role?.image ?? ''),
        labels,
        workload.runs_as?.teams,
      ),
    command: role?.command ?? [],
    entrypoint: role?.entrypoint,
    workdir: role?.workdir ?? workload.spec.code?.directory,
    withoutCode: !(workload.spec.code ?? workload.spec.notebook_content ?? workload.session),
    continues: !!task.past?.length && attempt.savesOutputs,
    keepsLayer: workload.kind === 'experiment' || workload.kind === 'session',
    onNotes: (notes) => noteOnce(attempt, context, notes),
    env: specVariables(attempt, context),
    graceSeconds: graceOf(workload, context.timing),
    limitSeconds: attempt.limitSeconds(),
    resources: task.resources,
    gpus: task.gpus,
    person: {
      name: hostUserOf(workload),
      uid: uidOf(cluster.state(), hostUserOf(workload)),
      hasNumberedAccount: hasNumberedAccount(workload),
    },
    clusterHosts: clusterHosts(cluster.state(), api.url),
    mirrors: mirrorsOf(cluster.state(), attempt, { url: api.url, token: record.token }),
    gang: worksTogether(workload.spec),
    interactive: workload.spec.interactive,
    asks: containerAsks(workload.spec),
    binds: record.inputs ?? [],
    codeFolder: directory.code,
    outputFolder: directory.output,
    ...(record.base && { sharesOutputFiles: true }),
    ownFolder: directory.own,
    caFile: api.caFile ? directory.ca : null,
  }
}
