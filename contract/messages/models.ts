import { formatBytes } from '../grammar/bytes.ts'
import { templates } from './catalog.ts'
import { type Args, ended } from './format.ts'

type OfVersion = Args<'who' | 'name', 'version'>

/** Events and reasons that concern the model registry. */
export const models = templates({
  'audit.promoted': [
    ({ name }: Args<'name'>) => `Promoted ${name} to voter`,
    ({ name }) => `将 ${name} 提升为投票成员`,
  ],
  'audit.run_restored': [({ id }: Args<'id'>) => `Restored run ${id}`, ({ id }) => `恢复了运行 ${id}`],
  'audit.runs_purged': [
    ({ owner, count }: { owner: string; count: number }) =>
      `Permanently deleted ${count} of the runs of ${owner}`,
    ({ owner, count }) => `永久删除了 ${owner} 的 ${count} 个运行`,
  ],
  'audit.run_deleted': [({ id }: Args<'id'>) => `Deleted run ${id}`, ({ id }) => `删除了运行 ${id}`],
  'audit.run_moved': [
    ({ id, from, to }: Args<'id' | 'from' | 'to'>) => `Moved run ${id} from project ${from} to ${to}`,
    ({ id, from, to }) => `将运行 ${id} 从项目 ${from} 移动到 ${to}`,
  ],
  'model.version_added': [
    ({ who, name, version }: OfVersion) => `${who} registered version ${version} of model ${name}.`,
    ({ who, name, version }) => `${who} 注册了模型 ${name} 的版本 ${version}。`,
  ],
  'model.version_updated': [
    ({ who, name, version, stage }: OfVersion & Args<'stage'>) =>
      `${who} updated version ${version} of model ${name} (stage: ${stage}).`,
    ({ who, name, version, stage }) => `${who} 更新了模型 ${name} 的版本 ${version}（阶段：${stage}）。`,
  ],
  'model.version_deleted': [
    ({ who, name, version }: OfVersion) => `${who} deleted version ${version} of model ${name}.`,
    ({ who, name, version }) => `${who} 删除了模型 ${name} 的版本 ${version}。`,
  ],
  'model.alias_set': [
    ({ who, name, alias, version }: OfVersion & Args<'alias'>) =>
      `${who} pointed ${name}@${alias} to version ${version}.`,
    ({ who, name, alias, version }) => `${who} 将 ${name}@${alias} 指向了版本 ${version}。`,
  ],
  'model.alias_removed': [
    ({ who, name, alias }: Args<'who' | 'name' | 'alias'>) => `${who} removed the alias ${name}@${alias}.`,
    ({ who, name, alias }) => `${who} 移除了别名 ${name}@${alias}。`,
  ],
  'start.fetching_model': [
    ({ model, bytes, total }: Args<'model', 'bytes' | 'total'>) =>
      `Copying model ${model} to the node (${formatBytes(bytes)} of ${formatBytes(total)}).`,
    ({ model, bytes, total }) =>
      `正在将模型 ${model} 复制到节点（${formatBytes(bytes)} / ${formatBytes(total)}）。`,
  ],
  'start.model': [
    ({ model, cause }: Args<'model' | 'cause'>) => `Failed to mount model ${model}: ${ended(cause)}`,
    ({ model, cause }) => `挂载模型 ${model} 失败：${ended(cause, '。')}`,
  ],
})
