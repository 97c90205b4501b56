import { templates } from './catalog.ts'
import type { Args } from './format.ts'

type Detailed = (args: Args<'cluster' | 'detail'>) => string

/** `detail` is the engine's own explanation, and may be empty. */
const withDetail = (english: string, chinese: string): [Detailed, Detailed] => [
  ({ cluster, detail }) => english.replace('CLUSTER', cluster) + (detail && ` (${detail})`),
  ({ cluster, detail }) => chinese.replace('CLUSTER', cluster) + (detail && `（${detail}）`),
]

/** Why a task on a compute cluster is pending, or has failed. */
export const remote = templates({
  'remote.pending': withDetail('Waiting for CLUSTER to start the task.', '正在等待 CLUSTER 启动任务。'),
  'remote.peers': withDetail(
    'Waiting for the other tasks to start on CLUSTER.',
    '正在等待其他任务在 CLUSTER 上启动。',
  ),
  'remote.copying': withDetail('Copying files to CLUSTER.', '正在向 CLUSTER 复制文件。'),
  'remote.unschedulable': withDetail(
    'Unschedulable: no node of CLUSTER has the requested resources free.',
    '无法调度：CLUSTER 中没有节点具备所需的空闲资源。',
  ),
  'remote.quota': withDetail(
    'The quota on CLUSTER is used up. Wait, or request less.',
    'CLUSTER 上的配额已用完。请等待或减少请求。',
  ),
  'remote.image_pull': withDetail(
    'CLUSTER cannot pull the image. Check its name and the access to its registry.',
    'CLUSTER 无法拉取镜像。请检查镜像名称和镜像仓库的访问权限。',
  ),
  'remote.evicted': withDetail(
    'CLUSTER evicted the task. Use --retries to restart automatically.',
    'CLUSTER 驱逐了任务。使用 --retries 可自动重启。',
  ),
  'remote.failed': withDetail('CLUSTER failed to run the task.', 'CLUSTER 运行任务失败。'),
  'remote.lost': withDetail(
    'The task no longer exists on CLUSTER. It was deleted there, or its node failed.',
    '任务在 CLUSTER 上已不存在：它已被删除，或其节点发生故障。',
  ),
  'remote.refused': withDetail(
    'CLUSTER refused the job. An admin can run `submarine cluster compute check`.',
    'CLUSTER 拒绝了作业。管理员可运行 `submarine cluster compute check`。',
  ),
  'remote.outage': withDetail('CLUSTER is not responding.', 'CLUSTER 无响应。'),
  'remote.unconnected': withDetail(
    'The task on CLUSTER has not reached an agent. If this lasts, an admin can run `submarine cluster compute check`.',
    'CLUSTER 上的任务尚未连接到代理。如果持续如此，管理员可运行 `submarine cluster compute check`。',
  ),
  'remote.not_submitted': withDetail(
    'Starting again, because the supervising node failed before it submitted the job to CLUSTER.',
    '监管节点在向 CLUSTER 提交作业之前发生故障，正在重新启动。',
  ),
  'remote.no_isolation': withDetail(
    'CLUSTER ignored the image, so the task would run with no isolation. An admin can enable its Docker runtime, or set allow_no_isolation=true.',
    'CLUSTER 忽略了镜像，任务将在无隔离的情况下运行。管理员可启用其 Docker 运行时，或设置 allow_no_isolation=true。',
  ),
  'remote.no_kernels': withDetail(
    'Installed packages need a writable /opt/submarine, which CLUSTER does not provide. Use an image that has the packages.',
    '安装的软件包需要可写的 /opt/submarine，但 CLUSTER 未提供。请使用已包含这些软件包的镜像。',
  ),
  'remote.deadline': [
    ({ seconds, cause }: Args<'cause', 'seconds'>) =>
      `The task missed its start deadline of ${seconds} s. ${cause}`,
    ({ seconds, cause }) => `任务未能在 ${seconds} 秒的启动期限内启动。${cause}`,
  ],
})

type Suffix<Key> = Key extends `remote.${infer Kind}` ? Kind : never
export type RemoteReason = Exclude<Suffix<keyof typeof remote>, 'deadline'>
