import type { ExperimentInput } from '../../../contract/workload/spec.ts'

/** An image would have one fixed version. A package build chooses the one that runs on the GPUs. */
const kernel = { with: ['torch'] }

/** The experiment templates. Each runs unchanged with a code directory that contains `train.py`. */
export const templates = {
  training: {
    name: 'training',
    kernel,
    command: 'python train.py --epochs 10 --lr 0.001',
    resources: { cpu: 4, memory: '16Gi', gpu: 1 },
    timeout: '12h',
  },
  distributed: {
    name: 'distributed',
    kernel,
    command: 'torchrun --standalone --nproc-per-node 4 train.py --epochs 10',
    resources: { cpu: 16, memory: '64Gi', gpu: 4 },
    timeout: '24h',
  },
  sweep: {
    name: 'sweep',
    kernel,
    command: 'python train.py --epochs 10 --seed $SUBMARINE_ARRAY_INDEX',
    resources: { cpu: 4, memory: '16Gi', gpu: 1 },
    array: '1-8%2',
    timeout: '12h',
  },
} as const satisfies Record<string, ExperimentInput>

export type Template = keyof typeof templates
export const templateOf = (name: string): ExperimentInput | undefined =>
  Object.hasOwn(templates, name) ? templates[name as Template] : undefined
