// Chooses the compute cluster of a submission, and refuses what cannot run there.
import {
  type Actor,
  invalidSpecField,
  limits,
  ProblemError,
  type RoleSpec,
  type WorkloadSpec,
} from '../../../contract/index.ts'
import { needsBuild } from '../../../contract/kernels/kernel.ts'
import { volumeUses } from '../../../contract/kinds/volume.ts'
import { hasPeers } from '../../../contract/workload/distributed.ts'
import { editorKernelOf } from '../../../contract/notebooks/editors.ts'
import { checkFeasible, checkWithinQuota } from '../../scheduler/feasible.ts'
import { computeOf, computesOf, isLocal, usableCompute } from '../../state/scheduling/computes.ts'
import { imageToRun } from '../../state/images/queries.ts'
import { resourceOf } from '../../state/core/references.ts'
import { tasksOfSpec } from '../../state/workloads/spec-tasks.ts'
import type { State } from '../../state/state.ts'
import { defaultQueue, queueOf } from '../../state/workloads/queries.ts'
import type { ServiceDeps } from '../context.ts'
import { payersFor } from '../../state/quotas/quota-team.ts'

/**
 * Returns the compute cluster that a submission names, or else its queue's, or else `usual` or the actor's default.
 * Undefined is the built-in cluster. Throws ProblemError `invalid_spec` if the actor may not use it.
 */
export function chooseCluster(
  state: State,
  actor: Actor,
  { cluster, queue = defaultQueue }: Pick<WorkloadSpec, 'cluster' | 'queue'>,
  usual = actor.kind === 'user' ? state.users.get(actor.name)?.default_compute : null,
): string | undefined {
  const bound = queueOf(state, queue).cluster
  const name = cluster ?? bound ?? usual
  if (!name || isLocal(name)) return undefined
  if (usableCompute(state, actor, name)) return name
  const origin = cluster ? '' : bound ? ` (set by queue ${queue})` : ' (your default)'
  throw invalidSpecField(
    '/cluster',
    `compute cluster ${name}${origin} not found, or not shared with you`,
    'See `submarine cluster compute list`. Submit with another --cluster, or reset your default with `submarine cluster compute default local`.',
  )
}

/** Sets `cluster` in a spec, or removes it for the built-in cluster. SQL queries ignore the defaults. */
export async function withCluster(
  { cluster }: ServiceDeps,
  actor: Actor,
  requested: WorkloadSpec,
): Promise<WorkloadSpec> {
  const { cluster: named, ...spec } = requested
  if (spec.type === 'sql' && !named) return spec
  if (named ?? computesOf(cluster.state()).length) await cluster.barrier()
  const name = chooseCluster(cluster.state(), actor, requested)
  return name ? { ...spec, cluster: name } : spec
}

/** A field, whether it is a problem, what it asks for, and the alternative. */
type Rule = readonly [pointer: string, applies: unknown, what: string, alternative?: string]

/** Throws ProblemError `never_fits` or `invalid_spec` if a resolved spec could never run on its cluster. */
export function checkRunnable(
  state: State,
  spec: WorkloadSpec,
  owner: string,
  kind: 'job' | 'server' = 'job',
): void {
  if (!spec.cluster) return checkFeasible(state, spec, owner, Date.now())
  const submitter = computeOf(state, spec.cluster)?.spec.submitter
  const gang = tasksOfSpec(spec).slice(0, spec.array ? 1 : undefined)
  const rules: Rule[] = [
    [
      '/cluster',
      submitter === 'yarn' && kind === 'server',
      'sessions and endpoints',
      'Choose a Kubernetes cluster',
    ],
    [
      '/roles',
      gang.length > limits.remoteTasks,
      `more than ${limits.remoteTasks} tasks at once`,
      'Use fewer replicas',
    ],
    ...specRules(spec),
    ...Object.values(spec.roles).flatMap((role) => roleRules(state, spec, role, submitter)),
  ]
  const [pointer, , what = '', alternative] = rules.find(([, applies]) => applies) ?? []
  if (pointer) throw unsupported(spec, pointer, what, alternative)
  checkWithinQuota(state, payersFor(state, { owner, spec }), gang)
}

/** Returns the ProblemError for something that a spec's compute cluster cannot do. */
export const unsupported = ({ cluster }: WorkloadSpec, pointer: string, what: string, alternative?: string) =>
  new ProblemError('invalid_spec', undefined, {
    errors: [{ pointer, message: `compute cluster ${cluster} does not support ${what}` }],
    hint: `${alternative ? `${alternative}, or run` : 'Run'} on your own nodes with --cluster local.`,
  })

const specRules = (spec: WorkloadSpec): Rule[] => [
  ['/type', ['mpi', 'spark', 'sql'].includes(spec.type), `experiments of type ${spec.type}`],
  ['/interactive', spec.interactive, 'interactive experiments', 'Omit -it'],
  [
    '/volumes',
    volumeUses(spec).length,
    'volumes, including the home volume',
    'Read from a dataset and write to /output',
  ],
  [
    '/mounts',
    spec.mounts?.length,
    `host paths such as ${spec.mounts?.[0]?.path}`,
    'Upload the files as a dataset',
  ],
  ['/after', spec.after, 'waiting for another job', 'Use a pipeline'],
  ['/devices', spec.devices?.length, 'host devices'],
  ['/capabilities', spec.capabilities?.length, 'added capabilities'],
  ['/user', spec.user, 'running as root', 'Install system packages in the image'],
  ['/network', spec.network && !hasPeers(spec), 'the host network'],
  ['/constraints', spec.constraints?.length, 'node constraints', 'Remove them'],
  ['/affinities', spec.affinities?.length, 'node preferences', 'Remove them'],
  [
    '/secrets',
    spec.secrets?.some(({ ticket }) => ticket),
    'Kerberos tickets',
    'Mount the keytab as a file and call kinit',
  ],
]

const roleRules = (
  state: State,
  spec: WorkloadSpec,
  role: RoleSpec,
  submitter: string | undefined,
): Rule[] => [
  [
    '/environment',
    role.image && imageToRun(state, role.image),
    `imported or built images such as ${role.image}`,
    'Push the image to a registry that the cluster can reach and name it with --image',
  ],
  [
    '/environment',
    submitter === 'k8s' && !role.image,
    'tasks without an image',
    'Use --image or --environment',
  ],
  [
    '/command',
    !role.command.length && !role.entrypoint?.length,
    "running an image's own ENTRYPOINT or CMD",
    'Give the full command',
  ],
  [
    '/resources',
    role.gpu,
    'GPU shares, MIG profiles, or choosing GPUs by model or memory',
    'Request only a number of GPUs',
  ],
  [
    '/kernel/apt',
    aptOf(state, spec, role).length,
    `adding system packages (${aptOf(state, spec, role).join(', ')})`,
    'Push an image that has them to a registry and name it with --image',
  ],
  [
    '/kernel',
    submitter === 'yarn' && needsKernel(state, spec, role),
    'package builds and notebooks',
    'Use --no-kernel with packages that are already installed',
  ],
]

function environmentOf(state: State, { environment = '' }: RoleSpec) {
  const [id = '', version] = environment.split('@')
  const row = resourceOf(state, 'environment', id)
  return row && [row, ...row.past].find((one) => one.version === Number(version))?.spec
}

/** System packages make a new image, which only our own nodes have. */
const aptOf = (state: State, { kernel }: WorkloadSpec, role: RoleSpec): string[] => [
  ...new Set([...(kernel?.apt ?? []), ...(environmentOf(state, role)?.apt ?? [])]),
]

const needsKernel = (state: State, { kernel }: WorkloadSpec, role: RoleSpec): boolean =>
  !!editorKernelOf(role.command) ||
  !!kernel?.with?.length ||
  !!kernel?.asOf ||
  needsBuild(kernel) ||
  needsBuild(environmentOf(state, role)?.kernel)
