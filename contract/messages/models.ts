import { formatBytes } from '../grammar/bytes.ts'
import { templates } from './catalog.ts'
import { type Args, ended } from './format.ts'

type OfCommit = Args<'model' | 'name' | 'commit'>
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
  'audit.run_deleted': [
    ({ id }: Args<'id'> & { name?: string }) => `Deleted run ${id}`,
    ({ id }) => `删除了运行 ${id}`,
  ],
  'audit.run_files_deleted': [
    ({ id, path }: Args<'id' | 'path'>) => `Deleted the files at ${id}/${path}`,
    ({ id, path }) => `删除了 ${id}/${path} 下的文件`,
  ],
  'audit.deletion_override': [
    ({ name, more, options }: Args<'name', 'more'> & { options: readonly string[] }) =>
      `Requested the deletion of ${name}${more ? ` and ${more} more` : ''} with ${options.join(' and ')}`,
    ({ name, more, options }) =>
      `请求以 ${options.join(' 和 ')} 方式删除 ${name}${more ? ` 及另外 ${more} 项` : ''}`,
  ],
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
  'hub.mounted': [
    ({ model, name, commit }: OfCommit) =>
      `Hugging Face libraries find commit ${commit} of ${name} in the node's copy of model ${model}.`,
    ({ model, name, commit }) => `Hugging Face 库可从节点上的模型 ${model} 读取 ${name} 的提交 ${commit}。`,
  ],
  'hub.second_commit': [
    ({ model, name, commit }: OfCommit) =>
      `Several commits of ${name} are mounted. To load model ${model} by that name, pass revision="${commit}".`,
    ({ model, name, commit }) =>
      `挂载了 ${name} 的多个提交。要按该名称加载模型 ${model}，请传入 revision="${commit}"。`,
  ],
  'hub.other_commit': [
    ({ model, name, commit }: OfCommit) =>
      `The task loaded commit ${commit} of ${name} from the hub, not the commit of model ${model}. Unchanged weights come from the node's copy. To use only the imported commit, set HF_HUB_OFFLINE=1.`,
    ({ model, name, commit }) =>
      `任务从 Hub 加载了 ${name} 的提交 ${commit}，而非模型 ${model} 的提交。未变更的权重来自节点上的副本。如只想使用已导入的提交，请设置 HF_HUB_OFFLINE=1。`,
  ],
  'hub.other_weights': [
    ({ model, name, commit, file }: OfCommit & Args<'file'>) =>
      `The task got weights from the hub that model ${model} does not have: ${file} of ${name}, commit ${commit}. Import them to share one copy, or set HF_HUB_OFFLINE=1 to use only the imported files.`,
    ({ model, name, commit, file }) =>
      `任务从 Hub 获取了模型 ${model} 中没有的权重：${name} 的 ${file}（提交 ${commit}）。请导入这些权重以共用一份副本，或设置 HF_HUB_OFFLINE=1 以只使用已导入的文件。`,
  ],
  'hub.untrusted': [
    ({ model, name, target }: Args<'model' | 'name' | 'target'>) =>
      `Model ${model} is not available as ${name}, because another member imported it, and not from the hub's main branch. Load it from ${target}, or import it yourself.`,
    ({ model, name, target }) =>
      `模型 ${model} 不能以 ${name} 的名称加载，因为它由其他成员导入，且并非来自 Hub 的 main 分支。请从 ${target} 加载，或自行导入。`,
  ],
  'start.model': [
    ({ model, cause }: Args<'model' | 'cause'>) => `Failed to mount model ${model}: ${ended(cause)}`,
    ({ model, cause }) => `挂载模型 ${model} 失败：${ended(cause, '。')}`,
  ],
})
