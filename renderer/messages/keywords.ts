import { texts } from './language.ts'

/** Other words by which the search finds each page. */
export const keywords = texts({
  endpoints: [
    'hugging face huggingface hub hf llm serve deploy inference api chat vllm gguf runtime',
    '部署 推理 模型服务 hugging face huggingface hub hf llm serve deploy inference api chat vllm gguf runtime',
  ],
  models: [
    'hugging face huggingface hub hf registry weights checkpoint',
    '权重 注册 hugging face huggingface hub hf registry weights checkpoint',
  ],
  notebooks: [
    'jupyter jupyterlab vs code vscode session ide',
    '会话 jupyter jupyterlab vs code vscode session ide',
  ],
  projects: [
    'results runs metrics mlflow wandb tensorboard compare',
    '结果 指标 运行 results runs metrics mlflow wandb tensorboard compare',
  ],
  experiments: ['jobs logs training sweep pipeline', '作业 训练 jobs logs training sweep pipeline'],
  newExperiment: ['submit run job train directory', '提交 作业 submit run job train directory'],
  queue: ['queue waiting gpu', '队列 等待 queue waiting gpu'],
  usage: ['cost price gpu hours billing', '费用 价格 cost price gpu hours billing'],
  storageUsage: ['space disk quota', '空间 space disk quota'],
  disks: ['space full free retention', '空间 保留 space full free retention'],
  storages: ['s3 nfs nas hdfs azure postgres bucket', '对象存储 s3 nfs nas hdfs azure postgres bucket'],
  secrets: ['credentials key hugging face token', '密码 凭据 credentials key hugging face token'],
  tokens: ['api key access', '密钥 api key access'],
  account: [
    'password theme language cli install desktop app',
    '密码 主题 语言 password theme language cli install desktop app',
  ],
  notifications: ['alerts email smtp slack webhook', '告警 邮件 alerts email smtp slack webhook'],
  users: ['member invite password account', '成员 密码 member invite password account'],
  quotas: ['gpu limit budget fair share', '限额 gpu limit budget fair share'],
  providers: ['login sso ldap oidc active directory', '登录 login sso ldap oidc active directory'],
  security: ['security mounts host paths network', '安全 挂载 security mounts host paths network'],
  settings: ['certificate fingerprint tls proxy url', '证书 指纹 certificate fingerprint tls proxy url'],
  config: [
    'idle limit timeout bandwidth prices subnet',
    '空闲 带宽 价格 idle limit timeout bandwidth prices subnet',
  ],
  backups: ['backup restore recovery rotate key', '恢复 轮换 backup restore recovery rotate key'],
  upgrades: ['update version release rollback', '更新 版本 update version release rollback'],
  environments: ['python packages conda pip', '软件包 python packages conda pip'],
  images: ['docker container dockerfile', '容器 docker container dockerfile'],
  mirror: ['offline air gap pypi', '离线 offline air gap pypi'],
  computes: ['kubernetes yarn', '远程 kubernetes yarn'],
  nodes: ['servers hosts machines', '主机 服务器 servers hosts machines'],
  addHosts: ['join server host install', '加入 主机 join server host install'],
  doctor: ['check health test diagnose', '检查 check health test diagnose'],
  trash: ['deleted restore undo', '恢复 删除 deleted restore undo'],
  schedules: ['cron nightly', '定时 cron nightly'],
  docs: ['help guide manual', '帮助 help guide manual'],
})
