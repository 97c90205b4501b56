import { expect, it } from 'vitest'
import { scriptsOf } from './same-script.ts'

it.each([
  ['python3 -u ./train.py --lr 0.1', ['train.py']],
  ['torchrun --nproc-per-node 2 tools/train.py configs/resnet.py', ['tools/train.py']],
  ['python -m torch.distributed.run -m lab.train', ['lab.train']],
  ['accelerate launch --config_file=ds.py train.py', ['train.py']],
  [
    '/bin/sh -c source env.sh; cd src && SEED=1 python prep.py | tee log && bash "fit.sh"',
    ['prep.py', 'fit.sh'],
  ],
  ['yolo train model=best.pt', ['yolo train']],
  ['./build/train --steps 5', ['build/train']],
])('finds the scripts of `%s`', (line, scripts) => {
  expect([...scriptsOf(line)]).toEqual(scripts)
})

it('reads only the first statements of a long command, which a member could queue a thousand times', () => {
  const line = Array.from({ length: 1000 }, (_, at) => `p${at}`).join(';')
  expect(scriptsOf(line).size).toBe(100)
})
