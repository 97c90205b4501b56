import { templates } from './catalog.ts'
import { type Args, detail, detailZh, ended, endedZh } from './format.ts'

/** The reasons of jobs that wait for other jobs, and the event of an edit. */
export const after = templates({
  'after.waiting': [
    ({ job, needs }: Args<'job' | 'needs'>) =>
      `Waiting for ${job} to ${needs === 'end' ? 'end' : 'succeed'}.`,
    ({ job, needs }) => `正在等待 ${job} ${needs === 'end' ? '结束' : '成功'}。`,
  ],
  'workload.request_edited': [
    ({ who, name, position }: Args<'who' | 'name'> & { position: string | null }) =>
      `${who} changed the request of ${name}${position === 'reset' ? ', which is queued as of now' : ''}`,
    ({ who, name, position }) =>
      `${who} 更改了 ${name} 的请求${position === 'reset' ? '，该作业从现在起重新排队' : ''}`,
  ],
  'after.checking': ['Checking the jobs that it depends on.', '正在检查它所依赖的作业。'],
  'after.failed': [
    ({ job, state, cause, retry }: Args<'job' | 'state' | 'retry'> & { cause: string | undefined }) =>
      `${ended(`Its dependency ${job} ${state === 'Stopped' ? 'was stopped' : 'failed'}${detail(cause)}`)} To wait again, retry that job, and then run \`submarine experiment retry ${retry}\`.`,
    ({ job, state, cause, retry }) =>
      `${endedZh(`所依赖的 ${job} ${state === 'Stopped' ? '已停止' : '已失败'}${detailZh(cause)}`)}如需再次等待，请先重试该作业，再运行 \`submarine experiment retry ${retry}\`。`,
  ],
  'after.missing': [
    ({ job, owner }: Args<'job' | 'owner'>) =>
      `Its dependency ${job} was deleted, or ${owner} can no longer read it.`,
    ({ job, owner }) => `所依赖的 ${job} 已被删除，或 ${owner} 已无权读取它。`,
  ],
  'after.no_files': [
    ({ cause }: Args<'cause'>) => `Cannot use the files of its dependency: ${ended(cause)}`,
    ({ cause }) => `无法使用所依赖作业的文件：${endedZh(cause)}`,
  ],
})
