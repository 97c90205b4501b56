import { hash } from 'node:crypto'
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import type { SlurmVariable } from '../../../contract/job-script/variables.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import type { Launch } from '../attempt/runtime.ts'
import { createWorkdir, workdirOf } from '../environment/workdir.ts'

/** Sets the SLURM_ variables that were chosen for a job script at submission. The job's own variables override them. */
export async function withSlurmVariables(
  launch: Launch,
  { task, workload }: Attempt,
  { runtime }: RunnerContext,
): Promise<Launch> {
  const { array, roles } = workload.spec
  const { job_script: { variables, tasks = 1 } = {}, replicas } = roles[task.role] ?? {}
  if (!variables) return launch
  const { cpu, gpu, memory } = task.resources
  const workdir = workdirOf(launch) ?? '/code'
  const isOnHost = runtime.name === 'process'
  // Scripts empty this directory, so it must not be the host's /tmp.
  const temporary = isOnHost ? path.join(launch.ownFolder, 'tmp') : '/tmp'
  if (isOnHost) await mkdir(temporary, { recursive: true })
  // Scripts compute ports and seeds from the ID, so it is a number below 2^31 that all attempts share.
  const firstId = 1e8 + (hash('sha256', workload.id, 'buffer').readUInt32BE() % 8e8)
  const id = firstId + (array ? task.index : 0)
  const values: Record<string, string | number | undefined> = {
    SLURM_SUBMIT_DIR: (isOnHost && (await createWorkdir(launch, workdir))) || workdir,
    SLURM_TMPDIR: temporary,
    SLURM_CPUS_PER_TASK: Math.max(1, Math.floor(cpu / tasks)),
    SLURM_CPUS_ON_NODE: Math.max(1, Math.floor(cpu)),
    SLURM_GPUS_ON_NODE: gpu,
    SLURM_GPUS_PER_NODE: gpu,
    SLURM_MEM_PER_NODE: Math.floor(memory / 1024 ** 2),
    SLURM_ARRAY_JOB_ID: firstId,
    SLURM_ARRAY_TASK_ID: task.array_index,
    SLURM_ARRAY_TASK_COUNT: array?.indices.length,
    SLURM_ARRAY_TASK_MIN: array?.indices[0],
    SLURM_ARRAY_TASK_MAX: array?.indices.at(-1),
    SLURM_JOB_ID: id,
    SLURM_JOBID: id,
    SLURM_JOB_NAME: workload.name,
    SLURM_NNODES: replicas,
    SLURM_JOB_NUM_NODES: replicas,
    SLURM_NODEID: array ? 0 : task.index,
  } satisfies Record<SlurmVariable, unknown>
  const env = Object.fromEntries(variables.map((name) => [name, String(values[name] ?? '')]))
  return { ...launch, env: { ...env, ...launch.env } }
}
