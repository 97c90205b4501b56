// Whatever reads a job gets the files that a plain directory would hold. sh(1) gives the expected values.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import * as fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  type FileJob,
  fileJobs,
  filesAtStart,
  hasConflict,
  inPlainDirectory,
  listFiles,
} from '../../agent/node/testing/file-steps.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import type { ExperimentInput } from '../../contract/index.ts'
import { filesThatReadOutputs, type Reader, readersByFile } from './output-readers.ts'
import { eventually, Lab } from './lab.ts'
import { SlowLink } from './slow-link.ts'

const seed = Number(process.env['RIGHT_FILES_SEED'] ?? 5)
const resources = 'cpu=0.1, memory=32Mi'
const links: SlowLink[] = []
let lab: Lab

beforeAll(async () => {
  lab = await Lab.start({
    memory: 4 * 1024 ** 3,
    link: async ({ tls }) => links[links.push(await SlowLink.open(tls)) - 1]!.port,
  })
})
afterAll(async () => {
  await lab?.stop()
  for (const link of links) link.close()
})

const newDirectory = () => mkdtempSync(path.join(lab.folder, 'd-'))
const sh = (cwd: string, script: string) => execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8' })

function tryCli(args: string[], cwd = newDirectory()) {
  const env = { SUBMARINE_ADDRESS: lab.agents[0]?.url ?? '', SUBMARINE_TOKEN: lab.token }
  return runCli(args, { cwd, env })
}

async function cli(args: string[], cwd?: string) {
  const result = await tryCli(args, cwd)
  if (result.code !== 0) throw new Error(result.stderr)
  return result
}

/** Returns the output of a job's first task. Throws its reason if it does not succeed. */
async function outputOf(id: string): Promise<string> {
  const { state, reason, tasks } = await lab.ended(id, 120)
  if (state !== 'Succeeded') throw new Error(`${reason?.message}`)
  const lines = await lab.logOf(id, { task: tasks[0]?.id })
  return lines.flatMap((line) => (line.startsWith('[submarine]') ? [] : `${line}\n`)).join('')
}

const submit = async (spec: Partial<ExperimentInput>) =>
  (await lab.submit({ name: 'job', resources, ...spec })).id
const run = async (spec: Partial<ExperimentInput>) => outputOf(await submit(spec))
const readInput = (input: string, more = {}) =>
  run({ command: `cd in/ && ${listFiles}`, inputs: [`${input}:in`], ...more })

async function downloadModel(name: string): Promise<string> {
  const to = newDirectory()
  await cli(['model', 'download', name, '--to', 'model.tar'], to)
  return sh(to, `mkdir files; tar -xf model.tar -C files; cd files; ${listFiles}`)
}

const shapeOf = ({ kind, tasks }: FileJob) =>
  kind === 'ranks' ? { nodes: tasks } : { array: `0-${tasks - 1}` }

/**
 * Each task records what it finds, and then takes its turns. The tasks count them in the directory `shared`, and all fail
 * together except in the last attempt.
 */
function scriptOf({ attempts, tasks }: FileJob, shared: string): string {
  const cases = attempts.map((steps, attempt) => {
    const turns = steps.map(
      ({ task, command }, turn) =>
        `[ $me != ${task} ] || { await ${attempt}-turn-${turn}; ${command} || exit 9; sleep 0.01; touch ${shared}/${attempt}-turn-${turn + 1}; }`,
    )
    const started = Array.from({ length: tasks }, (_, task) => `await ${attempt}-found-${task}`)
    return [
      `${attempt + 1})`,
      `${listFiles} > ${shared}/tmp-$me; mv ${shared}/tmp-$me ${shared}/${attempt}-found-$me`,
      ...started,
      `touch ${shared}/${attempt}-turn-0`,
      ...turns,
      `await ${attempt}-turn-${steps.length}`,
      `exit ${Number(attempt < attempts.length - 1)};;`,
    ].join('\n')
  })
  return `me=\${SUBMARINE_ARRAY_INDEX:-$RANK}
await() { until [ -e ${shared}/$1 ]; do sleep 0.05; done; }
mkdir -p out; echo $me > out-$me; cd out
case $SUBMARINE_ATTEMPT in
${cases.join('\n')}
esac`
}

/** Runs a job as the first step of a pipeline, and returns what each kind of reader gets of its directory `out`. */
async function readAll(job: FileJob, name: string, shared: string) {
  writeFileSync(path.join(shared, 'job.sh'), scriptOf(job, shared))
  const retries = { limit: 2, backoff: '1s' }
  const write = { name: 'write', ...shapeOf(job), command: `sh ${shared}/job.sh`, retries, outputs: ['out'] }
  const read = { name: 'read', needs: ['write'], command: `cd inputs/write/out && ${listFiles}` }
  const register = {
    name: 'register',
    type: 'register',
    needs: ['write'],
    model: `${name}-step`,
    from: 'write/out',
  }
  const pipeline = await lab.submit({
    name,
    type: 'pipeline',
    resources,
    steps: [write, read, register],
  } as never)
  const child = async (step: string) => {
    let id: string | null | undefined
    await eventually(
      `the step ${step} exists`,
      async () => {
        const { items } = await lab
          .client()
          .call('experiments.children', { params: { experiment: pipeline.id } })
        return (id = items.find((one) => one.name === step)?.id)
      },
      120,
    )
    return id ?? ''
  }
  const id = await child('write')
  const later = async (read: () => Promise<string>) => outputOf(id).then(read)
  const readers: Record<Reader, Promise<string>> = {
    after: readInput(`${id}/out`, { after: [id] }),
    input: later(() => readInput(`${id}/out`)),
    resume: later(() => run({ ...shapeOf(job), resume: id, command: `cd out && ${listFiles}` })),
    retry: later(async () => readFileSync(path.join(shared, '2-found-0'), 'utf8')),
    pipeline: child('read').then(outputOf),
    model: later(async () => {
      await cli(['model', 'register', name, '--from', `${id}/out`])
      await outputOf(await child('register'))
      expect(await downloadModel(`${name}-step`)).toBe(await downloadModel(name))
      return downloadModel(name)
    }),
    dataset: later(async () => {
      await cli(['dataset', 'set', name, '--from', `${id}/out`])
      return run({ command: `cd in/ && ${listFiles}`, datasets: [`${name}:in`] })
    }),
  }
  const results = Object.entries(readers).map(async ([reader, files]) => [
    reader,
    await files.catch((error: Error) => (/'(exp-\S+|write)\/\*/.test(error.message) ? 'refused' : error)),
  ])
  return { id, results: Object.fromEntries(await Promise.all(results)) as Record<Reader, unknown> }
}

it('has a reader in this test for each part of the agent that reads the outputs of a job', () => {
  expect(filesThatReadOutputs()).toEqual(Object.keys(readersByFile).sort())
})

describe(`generated jobs (RIGHT_FILES_SEED=${seed})`, { concurrent: true }, () => {
  const sample = async (kind: FileJob['kind'], tasks: number, isConflict = false) => {
    const jobs = await fc.sample<FileJob>(fileJobs(kind, tasks, kind === 'ranks' || isConflict), {
      seed: 10 * seed + tasks,
      numRuns: 50,
      plugins: [fc.unbiased()],
    })
    const isWanted = (job: FileJob) =>
      inPlainDirectory(lab.folder, job.attempts.flat()) && hasConflict(lab.folder, job) === isConflict
    return jobs.find(isWanted)!
  }
  const shapes = [1, 2, 3, 4].flatMap((tasks) => [['ranks', tasks] as const, ['array', tasks] as const])

  it.for(
    [...shapes, ['array', 3, true] as const].map(([kind, tasks, isConflict = false]) => ({
      kind,
      tasks,
      isConflict,
    })),
  )(
    'gives every reader the files of a plain directory, or refuses a conflict: $kind, $tasks tasks, conflict: $isConflict',
    async ({ kind, tasks, isConflict }, { expect }) => {
      const job = await sample(kind, tasks, isConflict)
      const shared = newDirectory()
      const { id, results } = await readAll(job, `${kind}-${tasks}-${isConflict}`, shared)
      const all = isConflict ? 'refused' : inPlainDirectory(lab.folder, job.attempts.flat())
      expect(results, JSON.stringify(job)).toEqual({
        ...Object.fromEntries(Object.keys(results).map((reader) => [reader, all])),
        retry: filesAtStart(lab.folder, job, 2, 0),
        resume: filesAtStart(lab.folder, job, 3, 0),
      })
      const everyTask = Array.from({ length: tasks }, (_, task) => task)
      for (const task of everyTask)
        for (const attempt of [1, 2])
          expect(readFileSync(path.join(shared, `${attempt}-found-${task}`), 'utf8')).toBe(
            filesAtStart(lab.folder, job, attempt, task),
          )
      if (kind === 'ranks') return
      const apart = everyTask.map((task) =>
        filesAtStart(lab.folder, job, 3, task).replaceAll(/^\./gm, `./worker-${task}`),
      )
      expect(await readInput(`${id}/*/out`)).toBe(apart.join(''))
    },
  )
})

it('reads the rest of an array whose tasks all write one log, also through a symlink, and refuses that log', async () => {
  const command =
    'i=$SUBMARINE_ARRAY_INDEX; echo $i > log; mkdir r l; echo $i > r/$i; ln -s ../log l/$i; ln -s r all'
  const id = await submit({ array: '1-2', command })
  await outputOf(id)
  expect(await readInput(`${id}/all`)).toBe('./1:1\n./2:2\n')
  for (const input of [id, `${id}/log`, `${id}/l`])
    await expect(readInput(input)).rejects.toThrow(
      'worker-1 and worker-2 of ' + id + ' wrote different content to log',
    )
  const apart = './worker-1/log:1\n./worker-2/log:2\n'
  expect(await readInput(`${id}/*/log`)).toBe(apart)
  const steps = [
    { name: 'folds', array: '1-2', command, outputs: ['log'] },
    { name: 'read', inputs: ['folds/*/log:/inputs/folds'], command: `cd inputs/folds/ && ${listFiles}` },
  ]
  await lab.ended((await lab.submit({ name: 'apart', type: 'pipeline', resources, steps } as never)).id)
  expect(await outputOf('apart.read')).toBe(apart)
})

it('retains a model from ranks on several nodes when its job and a node are gone, and names what it lacks', async () => {
  const command = `mkdir ckpt tokenizer; head -c 2000000 /dev/urandom | base64 -w0 > ckpt/shard-$RANK; sha256sum ckpt/shard-*
    echo $RANK > ckpt/rank; echo words > tokenizer/vocab; ln -s ../tokenizer ckpt/tokenizer; ln -s /data/base ckpt/base`
  const id = await submit({ nodes: 3, command, resources: 'cpu=1.5, memory=32Mi' })
  await outputOf(id)
  const sums = (await lab.logOf(id)).filter((line) => line.includes('ckpt/shard')).sort()
  const { stderr } = await cli(['model', 'register', 'sharded', '--from', `${id}/ckpt`])
  expect(stderr).toContain('wrote different content to ckpt/rank. The latest version is used.')
  expect(stderr).toContain('their targets are not included: base -> /data/base.')
  const reader = await tryCli(['run', '--no-upload', '--input', `${id}/ckpt:in`, '--', 'true'])
  expect(reader.stderr).toMatch(/Succeeded.*wrote different content to ckpt\/rank/)
  await cli(['experiment', 'delete', id, '--permanent', '--yes', '--force'])

  for (const agent of lab.agents.slice(1)) {
    await agent.kill()
    const to = newDirectory()
    await cli(['model', 'download', 'sharded', '--to', 'model.tar'], to)
    sh(to, 'mkdir ckpt; tar -xf model.tar -C ckpt')
    expect(sh(to, 'sha256sum ckpt/shard-* | sort').trim().split('\n')).toEqual(sums)
    expect(sh(to, 'cat ckpt/tokenizer/vocab')).toBe('words\n')
    await agent.start()
    await lab.ready()
  }
})

it('warns the readers of a checkpoint that only rank 0 has renamed', async () => {
  const id = await submit({
    nodes: 2,
    command: 'mkdir tmp-ckpt; echo > tmp-ckpt/$RANK; [ $RANK = 1 ] || mv tmp-ckpt ckpt',
  })
  await outputOf(id)
  const { stderr } = await cli(['model', 'register', 'half', '--from', `${id}/ckpt`])
  expect(stderr).toContain(`ckpt of ${id} may lack the files in tmp-ckpt.`)
})

it('warns the readers of an array of which a task has failed', async () => {
  const id = await submit({
    array: '1-3',
    command: 'i=$SUBMARINE_ARRAY_INDEX; [ $i != 2 ] && mkdir r && echo $i > r/$i',
  })
  await lab.ended(id)
  const warning = 'these tasks had not succeeded: worker-2.'
  const { stderr } = await cli(['run', '--no-upload', '--input', `${id}/r:in`, '--', 'true'])
  expect(stderr.split('\n').find((line) => line.includes(': Succeeded'))).toContain(warning)
  expect((await cli(['dataset', 'set', 'partial', '--from', `${id}/r`])).stderr).toContain(warning)
})

it('registers all outputs of a task that wrote to /code and to /output', async () => {
  const id = await submit({ command: 'echo code > z; echo output > $SUBMARINE_OUTPUT/a' })
  await outputOf(id)
  await cli(['model', 'register', 'both', '--from', id])
  const to = newDirectory()
  await cli(['model', 'download', 'both', 'a'], to)
  expect(sh(to, 'cat a')).toBe('output\n')
})

describe('volumes', () => {
  const volumes = ['scores:data']
  const write = (score: number, bytes: number) =>
    `head -c ${bytes} /dev/urandom > data/weights; mkdir -p data/new; echo ${score} > data/new/score`

  async function download() {
    const to = newDirectory()
    const { stderr } = await cli(['volume', 'download', 'scores', 'new/score'], to)
    return { score: sh(to, 'cat score').trim(), stderr }
  }

  it('ends a job only when its volume is on a second node, and frees its resources before that', async () => {
    await cli(['volume', 'set', 'scores', '--size', '1Gi'])
    await run({ volumes, command: write(1, 1) })
    for (const link of links) link.rate = 2 * 1024 ** 2
    const id = await submit({ volumes, command: write(2, 100_000_000) })
    try {
      await lab.until(id, ({ saving }) => !!saving)
      expect(await download()).toEqual({ score: '1', stderr: expect.stringContaining('may have newer ones') })
      expect((await lab.get(id)).state).toBe('Running')
    } finally {
      for (const link of links) link.rate = Infinity
    }
    await outputOf(id)
    expect(await download()).toEqual({ score: '2', stderr: expect.not.stringContaining('newer') })
    expect(await lab.client().call('volumes.get', { params: { volume: 'scores' } })).toMatchObject({
      replicas: 2,
    })
  })

  it('syncs the files of a job while another task keeps writing to their directory, and names a checkpoint that it lacks', async () => {
    const busy =
      'cd data; mkdir new step-1; echo ready; while :; do date +%N | tee new/busy > step-1/busy; sleep 0.1; done'
    await run({ volumes, command: 'rm -r data/new' })
    const writer = await submit({ volumes, command: busy })
    await eventually('the other task writes', async () => (await lab.logOf(writer)).includes('ready'))
    const id = await submit({ volumes, command: `${write(3, 1)}; echo part > data/step-1/part` })
    expect((await lab.ended(id)).warnings?.[0]?.message).toContain('another task is still writing to step-1')
    expect((await download()).score).toBe('3')
    expect((await lab.get(writer)).state).toBe('Running')
    await cli(['stop', writer])
    await lab.ended(writer)
  })

  it('puts a failed sync into the final line of the job', async () => {
    const sparse = 'echo data > data/sparse; truncate -s 20G data/sparse'
    const { stderr } = await cli(['run', '--no-upload', '--volume', 'scores:data', '--', 'sh', '-c', sparse])
    expect(stderr).toMatch(/Succeeded.*Volume scores is not completely synced/)
  })
})
