import type { Workload } from './workloads.ts'

/**
 * How a stored text, such as an event or a pending reason, refers to another workload. Its readers can change later, so
 * only a workload that everyone may see is named.
 */
export const publicName = ({
  name,
  owner,
  visibility,
}: Pick<Workload, 'name' | 'owner' | 'visibility'>): string =>
  visibility === 'everyone' ? name : `work of ${owner}`
