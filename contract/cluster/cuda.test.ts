import { expect, test } from 'vitest'
import { bestTorchFor, torchReleases, torchRequirement } from '../kernels/torch-releases.ts'
import { cudaMisfit } from './cuda.ts'

const gpu = (compute_capability?: string, cuda?: string) =>
  ({ vendor: 'nvidia', ...(compute_capability && { compute_capability }), ...(cuda && { cuda }) }) as const
const architecture = { cause: 'architecture' }
const driver = (cuda: string) => ({ cause: 'driver', cuda })

// The expected results are the rules of NVIDIA's guides, which cuda.ts names.
// prettier-ignore
test.for([
  ['machine code on a newer GPU of its major version',  'sm_80 sm_86',            gpu('8.9', '12.8'),  undefined],
  ['machine code on an older GPU of its major version', 'sm_86',                  gpu('8.0', '12.8'),  architecture],
  ['machine code on the next major version',            'sm_90 sm_100',           gpu('12.0', '12.8'), architecture],
  ['machine code with an older minor driver version',   'sm_86 compute_86',       gpu('8.6', '12.2'),  undefined],
  ['machine code with an older major driver version',   'sm_86',                  gpu('8.6', '11.8'),  driver('12.0')],
  ['PTX on a newer GPU',                                'sm_90 compute_90',       gpu('12.0', '12.10'), undefined],
  ['PTX on an older GPU',                               'compute_75',             gpu('7.0', '13.0'),  architecture],
  ['PTX with an older minor driver version',            'compute_80 sm_86',       gpu('8.0', '12.4'),  driver('12.8')],
  ['code for one architecture on its successor',        'sm_120a compute_120a',   gpu('12.1', '13.0'), architecture],
  ['code for a family within that family',              'compute_100f',           gpu('10.3', '13.0'), undefined],
  ['code for a family on another family',               'compute_100f',           gpu('12.0', '13.0'), architecture],
  ['a GB10 with code for sm_120 (pytorch#172629)',       'sm_80 sm_90 sm_120',     gpu('12.1', '13.0'), undefined],
  ['a GTX 1070 Ti in a gap of the list (pytorch#53164)',   'sm_50 sm_70 sm_80',      gpu('6.1', '12.8'),  architecture],
  ['an unknown GPU',                                    'sm_86 compute_86',       gpu(),               undefined],
  ['unknown architectures',                             '',                       gpu('3.7', '12.0'),  undefined],
  ['unknown architectures with an old driver',          '',                       gpu('3.7', '11.4'),  driver('12.0')],
] as const)('judges %s', ([, names, device, expected]) => {
  const code = { program: 'x', cuda: '12.8', architectures: names.split(' ').filter(Boolean) }
  expect(cudaMisfit(device, code)).toEqual(expected)
})

test('prefers the newest PyTorch that runs on the most GPUs', () => {
  const pascal = gpu('6.1', '12.8')
  const blackwell = gpu('12.0', '12.8')
  expect(bestTorchFor([pascal, pascal, blackwell])?.below).toBe('2.8')
  expect(bestTorchFor([pascal, blackwell])?.below).toBe('2.11')
  expect(bestTorchFor([gpu('8.6', '11.4')])).toBeUndefined()
})

test('gives a requirement a lower bound only to move a project away from an older release', () => {
  const releases = torchReleases.filter(({ below }) => below === '2.11')
  const from = (current: string) => releases.map((one) => torchRequirement(one, current)).join()
  expect(['torch 2.2.1', 'torch 2.12.0'].map(from)).toEqual(['torch>=2.8,<2.11', 'torch<2.11'])
})
