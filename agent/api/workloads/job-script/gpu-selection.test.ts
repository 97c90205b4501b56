import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Gpu } from '../../../../contract/index.ts'
import { createServices, type Services } from '../../../compose/services.ts'
import { admin, GiB, World } from '../../testing/world.ts'

let world: World
let services: Services
beforeAll(async () => {
  world = await World.create(1)
  services = createServices(world.deps())
  const gpus = [0, 1].map((index) => ({ uuid: `GPU-${index}`, index, model: 'A100' }) as Gpu)
  const gpuIds = gpus.map(({ uuid }) => uuid)
  world.report('node-1', { gpus, gpuIds, allocatable: { cpu: 64, memory: 64 * GiB } })
})
afterAll(async () => {
  await services.close()
  await world.close()
})

async function warningsOf(command: string | string[], files: Record<string, string>, gpus = 1) {
  const input = {
    name: 'x',
    command,
    resources: { gpu: gpus },
    code: { upload: world.uploadTree(files, 'admin') },
  }
  const { warnings = [] } = await services.experiments.create(admin, input, { dryRun: true })
  return warnings.map(({ message }) => message).join()
}
const python = 'import os\nos.environ["CUDA_VISIBLE_DEVICES"] = "2"  # ours\r\n'

// From thuml/Autoformer 25, TencentARC/MotionCtrl 4, YoujiaZhang/Ref-GS 4 and Grace9994/CoMoSVC 6.
test.each<[string | string[], Record<string, string>, string]>([
  [
    'bash train.sh',
    { 'train.sh': '\nexport CUDA_VISIBLE_DEVICES=3\npython run.py' },
    'Line 2 of train.sh sets CUDA_VISIBLE_DEVICES=3, but the task has only GPU 0.',
  ],
  ['sh a/run.sh', { 'a/run.sh': "CUDA_VISIBLE_DEVICES=7 python 'main/infer.py' \\\n --seed 1" }, '=7'],
  ['python train.py', { 'train.py': python }, 'Line 2 of train.py'],
  ['python train.py', { 'train.py': `import os; os.environ["CUDA_VISIBLE_DEVICES"]='1'` }, '=1'],
  ['bash job.sh', { 'job.sh': 'cd src\ntorchrun --standalone t.py', 'src/t.py': python }, 'src/t.py'],
  ['CUDA_VISIBLE_DEVICES="0,1" python t.py', {}, 'The command sets CUDA_VISIBLE_DEVICES=0,1'],
  [['bash', '-c', 'A=1 CUDA_VISIBLE_DEVICES=1 python t.py'], {}, 'The command'],
  [['env', 'CUDA_VISIBLE_DEVICES=1', 'python', 't.py'], {}, 'The command'],
])('warns that %j selects a GPU that the task lacks (case %#)', async (command, files, text) => {
  expect(await warningsOf(command, files)).toContain(text)
})

test.each([
  'export CUDA_VISIBLE_DEVICES=0',
  '# export CUDA_VISIBLE_DEVICES=3',
  'CUDA_VISIBLE_DEVICES=$GPU python quiet.py',
  'CUDA_VISIBLE_DEVICES=-1 python quiet.py',
  'echo CUDA_VISIBLE_DEVICES=3',
  'if [ -n "$LAB" ]; then export CUDA_VISIBLE_DEVICES=3; fi',
  'cp loud.py /output',
])('does not warn of %s', async (line) => {
  const quiet = `"""\n${python}"""\n# os.environ["CUDA_VISIBLE_DEVICES"] = "2"\nos.environ["CUDA_VISIBLE_DEVICES"] = "1" if a else "0"`
  expect(await warningsOf('bash job.sh', { 'job.sh': line, 'quiet.py': quiet, 'loud.py': python })).toBe('')
})

test('compares the selection with the number of requested GPUs', async () => {
  expect(await warningsOf('CUDA_VISIBLE_DEVICES=0,1 python t.py', {}, 2)).toBe('')
  expect(await warningsOf('CUDA_VISIBLE_DEVICES=0 python t.py', {}, 0)).toContain('has no GPU')
})
