import { message } from '../../../contract/messages/cluster.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import type { Workload } from '../workloads/queries.ts'

/**
 * How a stored text, such as an event or a pending reason, refers to another workload. Its readers can change later, so
 * only a workload that everyone may see is named.
 */
export const publicName = ({
  name,
  owner,
  visibility,
}: Pick<Workload, 'name' | 'owner' | 'visibility'>): string | Message =>
  visibility === 'everyone' ? name : message('workload.hidden', { owner })
