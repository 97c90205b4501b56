import { z } from 'zod'
import { counted } from '../grammar/counted.ts'
import { formatBytes } from '../grammar/bytes.ts'

/** The kinds of data that nodes store, in the order of repair. `usage` is the CPU, memory and GPU usage of tasks. */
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
  'trash',
])
export type DataCategory = z.infer<typeof DataCategory>

/** Returns the English name of a category of data. */
export const categoryLabel = (category: string): string =>
  category === 'kernels' ? 'package builds' : category.replace('_', ' ')

const DataAmount = z.object({ items: z.int(), bytes: z.int() })
export type DataAmount = z.infer<typeof DataAmount>

export const formatAmount = ({ items, bytes }: DataAmount): string =>
  `${counted(items, 'item')} (${formatBytes(bytes)})`

export const Replication = z
  .object({
    state: z.enum(['replicated', 'under_replicated', 'unavailable']),
    target_replicas: z.int().describe('2, or 1 in a cluster of one node.'),
    total: DataAmount.describe('An item is a log, an upload, an image, the outputs of a task, and so on.'),
    under_replicated: DataAmount.describe('Readable data with too few intact replicas on reachable nodes.'),
    unavailable: DataAmount.describe('Data without an intact replica on a reachable node.'),
    unavailable_examples: z
      .array(z.object({ category: DataCategory, id: z.string() }))
      .describe(
        'For admins: up to 10 tasks, runs, models, volumes, images or uploads with unavailable data.',
      ),
    nodes: z.array(
      z.object({
        id: z.string(),
        reachable: z.boolean(),
        only_replica: DataAmount.describe('Data on this node that no other reachable node has.'),
      }),
    ),
  })
  .meta({ id: 'Replication' })
export type Replication = z.infer<typeof Replication>
