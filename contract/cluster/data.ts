import { z } from 'zod'

/** The kinds of data that nodes store. `usage` is the CPU, memory and GPU usage of tasks. */
export const DataCategory = z.enum([
  'notebooks',
  'models',
  'volumes',
  'datasets',
  'run_artifacts',
  'outputs',
  'code',
  'logs',
  'usage',
  'images',
  'kernels',
  'releases',
])
export type DataCategory = z.infer<typeof DataCategory>
