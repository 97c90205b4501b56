// Describes the users, jobs and runs of an old cluster. Each one follows from its number.
import { hash } from 'node:crypto'
import type { TrackingWrite } from '../../agent/state/state.ts'
import { encodePoints } from '../../agent/tracking/points.ts'
import { type ExperimentSpec, parseSpec } from '../../contract/index.ts'

export const range = (length: number): number[] => Array.from({ length }, (_, at) => at)

/** The number of jobs at scale 1, which are three years of work. A smaller cluster is younger, and just as busy. */
export const fullJobs = 200_000
export const jobEveryMs = 8 * 60_000
export const gpusPerNode = 8
/** With four metrics each, 30,000 runs have 100 million points. */
export const stepsPerRun = 834
const metrics = ['loss', 'accuracy', 'learning_rate', 'grad_norm']
const names = ['train', 'finetune-llama', 'resnet50', 'eval', 'bert-ablation', 'diffusion', 'preprocess']

export const users = range(40).map((at) => `user${at}`)
/** This user has no jobs and no team. */
export const newcomer = 'user39'
/** The name of the first job, which belongs to the first user. */
export const oldestName = 'thesis-baseline'
export const teamOf = (user: string): string => `team${users.indexOf(user) % 5}`
export const runIdOf = (job: number): string => hash('md5', `run ${job}`)

export type Job = ReturnType<typeof jobOf>

/** Returns a job that is submitted at `time` (ms). It ends before the next job needs its GPU. */
export function jobOf(number: number, time: number) {
  const digest = hash('md5', String(number), 'buffer')
  const [kind = 0, length = 0, outcome = 0, naming = 0] = digest
  const id = `exp-${time.toString(36)}-${digest.toString('hex', 4, 7)}`
  const name = `${names[kind % names.length]}${naming % 2 ? `-${number}` : ''}`
  const node = (number + Math.floor(number / 24)) % 3
  return {
    number,
    id,
    task: `${id}-worker-0`,
    name: number ? name : oldestName,
    owner: `user${number % 39}`,
    node,
    gpu: `GPU-${node}-${Math.floor(number / 3) % gpusPerNode}`,
    start: time,
    end: time + Math.round((2 + 165 * (length / 255) ** 4) * 60_000),
    hasFailed: outcome < 40,
    hasRun: number % 20 < 3,
    hasNewCode: number % 4 === 0,
  }
}

export function specOf({ number, name, owner }: Job, upload: string): ExperimentSpec {
  const parsed = parseSpec({
    name,
    image: 'pytorch/pytorch:2.5.1-cuda12.4-cudnn9-runtime',
    command: `python train.py --config configs/${name}.yaml --seed ${number}`,
    resources: 'cpu=4, memory=16Gi, gpu=1',
    code: { upload },
    ...(number % 2 && { team: teamOf(owner) }),
  })
  if ('errors' in parsed) throw new Error(`Invalid spec: ${JSON.stringify(parsed.errors)}`)
  return parsed.spec
}

export function runOf(of: Job, project: number): TrackingWrite[] {
  const { number, name, owner, task, start, end } = of
  const id = runIdOf(number)
  const resources = { cpu: 4, memory: 2 ** 34, gpu: 1, disk: 0 }
  const job = {
    experiment: of.id,
    name,
    task,
    command: ['python', 'train.py'],
    environment: null,
    git: null,
    inputs: [],
    resources,
  }
  const pointsOf = (metric: number) =>
    encodePoints(
      range(stepsPerRun).map((step) => [step, Math.sin(number + metric + step / 99), start + step * 100]),
    )
  return [
    {
      type: 'create',
      run: {
        id,
        kind: 'run',
        project,
        owner,
        name,
        status: 'RUNNING',
        start_time: start,
        job,
        source_run: null,
      },
      fields: range(10).map((at) => ['param', `p${at}`, String(number % (at + 2))]),
    },
    { type: 'log', id, fields: [], series: metrics.map((key, at) => [key, pointsOf(at)]) },
    { type: 'task_ended', task, status: of.hasFailed ? 'FAILED' : 'FINISHED', reason: null, time: end },
  ]
}
