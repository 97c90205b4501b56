// test/interop/distributed/launchers.test.ts runs the corrected commands with the real launchers.
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Gpu, ProblemError } from '../../../../contract/index.ts'
import { withPendingCode } from '../../../../contract/kernels/pending-code.ts'
import { splitWords } from '../../../../contract/workload/command-text.ts'
import { createServices, type Services } from '../../../compose/services.ts'
import { admin, GiB, World } from '../../testing/world.ts'

let world: World
let services: Services
beforeAll(async () => {
  world = await World.create(2)
  services = createServices(world.deps())
  for (const node of ['node-1', 'node-2']) {
    const gpus = [0, 1, 2, 3].map((index) => ({ uuid: `${node}-${index}`, index, model: 'A100' }) as Gpu)
    world.report(node, {
      gpus,
      gpuIds: gpus.map(({ uuid }) => uuid),
      allocatable: { cpu: 64, memory: 64 * GiB },
    })
  }
})
afterAll(async () => {
  await services.close()
  await world.close()
})

/** Returns the text of the refusal, or "" if the job is accepted. */
const refusalOf = (input: object) =>
  services.experiments.create(admin, input, { dryRun: true }).then(
    () => '',
    ({ errors, message, hint }: ProblemError) => `${errors?.[0]?.message ?? message}\n${hint}`,
  )
const submit = (command: string | string[], more: object = {}) =>
  refusalOf({ name: 'x', nodes: 2, resources: 'gpu=4', command, ...more })
const submitScript = (text: string, more: object = {}) =>
  submit(['bash', 'job.sh'], { code: { upload: world.uploadTree({ 'job.sh': text }, 'admin') }, ...more })

const forDeepSpeed =
  '--no_ssh --hostfile $SUBMARINE_HOSTFILE --node_rank $NODE_RANK --master_addr $MASTER_ADDR --master_port $MASTER_PORT'
const forAccelerate =
  '--num_machines 2 --num_processes 8 --machine_rank $NODE_RANK --main_process_ip $MASTER_ADDR --main_process_port $MASTER_PORT'

test.each([
  ['deepspeed train.py', `deepspeed ${forDeepSpeed} train.py`],
  [
    '/opt/bin/ds --num_gpus 4 --num_nodes=2 -H hosts t.py --include x',
    `/opt/bin/ds ${forDeepSpeed} --num_gpus 4 t.py --include x`,
  ],
  [
    'deepspeed --include localhost:0,1 --module pkg.train --lr 1',
    `deepspeed ${forDeepSpeed} --module pkg.train --lr 1`,
  ],
  [
    'python -u -m deepspeed.launcher.runner t.py',
    `python -u -m deepspeed.launcher.runner ${forDeepSpeed} t.py`,
  ],
  [
    'cd a && A="b c" uv run deepspeed t.py 2>&1 | tee log',
    `cd a && A="b c" uv run deepspeed ${forDeepSpeed} t.py 2>&1 | tee log`,
  ],
  ['conda run -n deepspeed deepspeed t.py', `conda run -n deepspeed deepspeed ${forDeepSpeed} t.py`],
  ['accelerate launch t.py', `accelerate launch ${forAccelerate} t.py`],
  [
    'accelerate launch --num_machines 2 --multi_gpu t.py',
    `accelerate launch ${forAccelerate} --multi_gpu t.py`,
  ],
  [
    'python -m accelerate.commands.launch --num-processes=4 -m a.b',
    `python -m accelerate.commands.launch ${forAccelerate} -m a.b`,
  ],
  [
    'accelerate-launch --config_file z.yaml t.py',
    `accelerate-launch ${forAccelerate} --deepspeed_multinode_launcher standard --config_file z.yaml t.py`,
  ],
  ['torchrun --standalone --nproc-per-node 2 t.py', 'torchrun --nproc-per-node 2 t.py'],
  ['torchrun --nnodes=1:1 t.py; torchrun --nnodes 4 u.py', 'torchrun t.py; torchrun u.py'],
  [
    'python -m torch.distributed.launch --nnodes 2 --node_rank 0 t.py',
    'python -m torch.distributed.launch t.py',
  ],
  ['torchrun --rdzv-backend c10d --rdzv-endpoint localhost:0 t.py', 'torchrun t.py'],
])('refuses `%s` on two nodes, and accepts the command that it prints', async (command, working) => {
  const printed = (await submit(command)).split('\n').at(-1) ?? ''
  expect(splitWords(printed)).toEqual([working])
  expect(await submit(working)).toBe('')
})

test('quotes the corrected command for the shell of the user', async () => {
  expect(await submit(['deepspeed', 't.py', 'a b', '-x'])).toContain(
    `  'deepspeed ${forDeepSpeed} t.py '\\''a b'\\'' -x'`,
  )
  expect(await submit(['bash', '-lc', 'deepspeed t.py'])).toContain(
    `  bash -lc 'deepspeed ${forDeepSpeed} t.py'`,
  )
  expect(await submit(['torchrun', '--standalone', 't.py'])).toMatch(/\n {2}torchrun t\.py$/)
})

test('accepts a plain `accelerate launch` only if each task has one process that joins the group', async () => {
  expect(await submit('accelerate launch t.py', { resources: 'gpu=1' })).toBe('')
  expect(await submit('accelerate launch --cpu t.py', { resources: 'gpu=0' })).toBe('')
  expect(await submit('accelerate launch t.py', { resources: 'gpu=0' })).toContain('$MASTER_PORT --cpu t.py')
})

test.each([
  ['#!/bin/bash\n\ndeepspeed \\\n  --num_gpus $N \\\n  train.py # deepspeed\n', 'job.sh, line 3: deepspeed'],
  ['cat <<EOT >ds.json\n{\nif\nEOT\nfor s in 1 2; do\n  time deepspeed t.py\ndone', 'line 6: deepspeed'],
  [
    'if true; then echo; fi\nf() { echo "${A}"; }\n$PYTHON -m torch.distributed.run --nnodes 1 t.py',
    'line 3: with --nnodes 1',
  ],
  [
    `#SBATCH -N 2\nsrun --jobid $ID bash -c '\n deepspeed --num_nodes 2 --hostfile h t.py'`,
    'line 2: deepspeed',
  ],
  ['mpirun -np 8 python t.py', 'Add --type mpi'],
  ['horovodrun -np 8 python t.py', 'Add --type mpi'],
  ['spark-submit etl.py', 'Add --type spark'],
])('refuses the job script %j on two nodes', async (text, said) => {
  expect(await submitScript(text)).toContain(said)
})

test.each([
  'torchrun --nnodes 2 --node_rank $NODE_RANK t.py --standalone',
  'torchrun --nnodes 1:4 --rdzv_backend c10d --rdzv_endpoint $MASTER_ADDR t.py',
  'torchrun t.py --deepspeed ds.json',
  'python t.py --launcher deepspeed x.py',
  'python -m pip install deepspeed accelerate; uv pip install deepspeed torch',
  'uv run --with deepspeed python t.py; which mpirun; deepspeed --help',
  '# deepspeed t.py\necho "deepspeed t.py; mpirun a"\ncat <<EOF\ndeepspeed t.py\nEOF',
  'if [ $N = 1 ]; then\n torchrun --standalone t.py\nelse\n torchrun t.py\nfi',
  '[ $RANK = 0 ] && cd a && deepspeed eval.py',
  'deepspeed $OPTIONS t.py',
  'PET_NNODES=1 torchrun --standalone eval.py',
])('accepts the job script %j on two nodes', async (text) => {
  expect(await submitScript(text)).toBe('')
})

test('leaves the launchers of one node, of MPI and of independent tasks alone', async () => {
  expect(await submitScript('deepspeed t.py', { nodes: 1 })).toBe('')
  expect(await submitScript('deepspeed t.py', { type: 'script' })).toBe('')
  expect(await submitScript('mpirun python t.py', { type: 'mpi' })).toBe('')
})

test("refuses a script's launcher before the code is uploaded", async () => {
  const files = new Map([['job.sh', async () => 'deepspeed t.py']])
  const input = await withPendingCode({ name: 'x', nodes: 2, command: 'bash job.sh' }, files)
  expect(await refusalOf(input)).toContain('job.sh, line 1')
})

test.each(['"', '$(', '${', '`a', "\\'", 'a <<b\n', 'env ', 'deepspeed -a '])(
  'reads a script full of %j in time',
  async (part) => {
    const cpuMs = async () => {
      const began = process.threadCpuUsage()
      await submitScript(part.repeat(64_000 / part.length))
      return process.threadCpuUsage(began).user / 1000
    }
    // One run can include a garbage collection of what earlier tests have left.
    expect(Math.min(await cpuMs(), await cpuMs())).toBeLessThan(1000)
  },
)
