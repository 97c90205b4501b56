import type { ExperimentInput } from '../../../contract/workload/spec.ts'

const environment = { image: 'pytorch/pytorch:2.6.0-cuda12.6-cudnn9-runtime' }

/** The experiment templates. Each runs unchanged with a code directory that contains `train.py`. */
export const templates = {
  training: {
    name: 'training',
    environment,
    command: 'python train.py --epochs 10 --lr 0.001',
    resources: { cpu: 4, memory: '16Gi', gpu: 1 },
    timeout: '12h',
  },
  distributed: {
    name: 'distributed',
    environment,
    command: 'torchrun --standalone --nproc-per-node 4 train.py --epochs 10',
    resources: { cpu: 16, memory: '64Gi', gpu: 4 },
    timeout: '24h',
  },
  sweep: {
    name: 'sweep',
    environment,
    command: 'python train.py --epochs 10 --seed $SUBMARINE_ARRAY_INDEX',
    resources: { cpu: 4, memory: '16Gi', gpu: 1 },
    array: '1-8%2',
    timeout: '12h',
  },
} as const satisfies Record<string, ExperimentInput>

export type Template = keyof typeof templates
export const templateOf = (name: string): ExperimentInput | undefined =>
  Object.hasOwn(templates, name) ? templates[name as Template] : undefined
