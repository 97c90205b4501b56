import { templates } from './catalog.ts'
import { type Args, ended } from './format.ts'

/** Reasons that concern datasets and storages. */
export const data = templates({
  'cluster.output_storage_set': [
    ({ who }: Args<'who'>) => `${who} changed where logs and outputs are stored`,
    ({ who }) => `${who} 更改了日志和输出的存储位置`,
  ],
  'cluster.bandwidth_set': [
    ({ who }: Args<'who'>) => `${who} changed the bandwidth limit`,
    ({ who }) => `${who} 更改了带宽限制`,
  ],
  'cluster.retention_set': [
    ({ who }: Args<'who'>) => `${who} changed the retention rules`,
    ({ who }) => `${who} 更改了保留规则`,
  ],
  'outputs.deleted': [
    ({ who, name, paths }: Args<'who' | 'name' | 'paths'>) => `${who} deleted outputs of ${name}: ${paths}`,
    ({ who, name, paths }) => `${who} 删除了 ${name} 的输出：${paths}`,
  ],
  'outputs.restored': [
    ({ who, name, paths }: Args<'who' | 'name' | 'paths'>) => `${who} restored outputs of ${name}: ${paths}`,
    ({ who, name, paths }) => `${who} 恢复了 ${name} 的输出：${paths}`,
  ],
  'workload.pinned': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} pinned ${name}`,
    ({ who, name }) => `${who} 固定了 ${name}`,
  ],
  'workload.unpinned': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} unpinned ${name}`,
    ({ who, name }) => `${who} 取消固定了 ${name}`,
  ],
  'start.fetching_data': [
    ({ name, done }: Args<'name' | 'done'>) => `Copying ${name} to the node (${done} so far).`,
    ({ name, done }) => `正在将 ${name} 复制到节点（已完成 ${done}）。`,
  ],
  'start.data': [
    ({ name, cause }: Args<'name' | 'cause'>) => `Failed to mount ${name}: ${ended(cause)}`,
    ({ name, cause }) => `挂载 ${name} 失败：${ended(cause, '。')}`,
  ],
})
