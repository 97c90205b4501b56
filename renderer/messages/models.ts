import { texts } from './language.ts'

export const t = texts({
  create: ['Register model', '注册模型'],
  empty: ['No models', '没有模型'],
  hint: [
    'A model is a named set of files with versions. You can serve it, or mount it in an experiment.',
    '模型是一组带版本的命名文件，可以部署，也可以挂载到实验中。',
  ],
  model: ['Model', '模型'],
  versions: ['Versions', '版本'],
  files: ['Files', '文件'],
  lineage: ['Lineage', '来源'],
  card: ['Model card', '模型卡片'],
  noCard: ['This model has no card. Edit the model to add one.', '此模型没有模型卡片。编辑模型即可添加。'],
  noVersions: ['No versions', '没有版本'],
  format: ['Format', '格式'],
  stage: ['Stage', '阶段'],
  aliases: ['Aliases', '别名'],
  aliasMoves: [
    (what: string, alias: string, version: number) =>
      `${what} follows ${alias}, and will use version ${version}.`,
    (what, alias, version) => `${what} 跟随别名 ${alias}，将改用版本 ${version}。`,
  ],
  aliasEnds: [
    (what: string, alias: string) => `${what} uses ${alias}, which will no longer exist.`,
    (what, alias) => `${what} 正在使用别名 ${alias}，该别名将不再存在。`,
  ],
  updateTo: [(version: number) => `Update to v${version}`, (version) => `更新到 v${version}`],
  aliasesHint: [
    'Separate aliases with commas. Endpoints that follow an alias switch to this version.',
    '多个别名用逗号分隔。跟随某个别名的服务端点会切换到此版本。',
  ],
  tags: ['Tags', '标签'],
  tagsHint: ['One KEY=VALUE per line.', '每行一个 KEY=VALUE。'],
  deploy: ['Serve', '部署'],
  newVersion: ['New version', '新建版本'],
  nameHint: ['An existing model gets a new version.', '如果模型已存在，将添加一个新版本。'],
  source: ['Source', '来源'],
  upload: ['Upload', '上传'],
  hub: ['Hugging Face', 'Hugging Face 仓库'],
  hostPath: ['Host path', '宿主机路径'],
  path: ['Path', '路径'],
  hostPathHint: [
    'A file or directory on the nodes, or nfs://STORAGE/PATH. Nothing is copied.',
    '节点上的文件或目录，或 nfs://STORAGE/PATH。不会复制任何文件。',
  ],
  noCopy: ['On a host path. The cluster has no copy.', '位于宿主机路径，集群没有副本。'],
  notAbsolute: ['The path must start with / or nfs://.', '路径必须以 / 或 nfs:// 开头。'],
  staysAt: [
    (path: string) => `The files stay at ${path} on the nodes. Only files up to 1 MiB can be opened here.`,
    (path) => `文件保留在节点的 ${path}。此处只能打开不超过 1 MiB 的文件。`,
  ],
  listedOn: [
    (node: string) => `(host path, listed on ${node})`,
    (node) => `（宿主机路径，文件列表来自 ${node}）`,
  ],
  outputs: ['Outputs', '输出'],
  outputsHint: [
    'An experiment, optionally with the path of a file or directory.',
    '实验名称，可附带文件或目录的路径。',
  ],
  repository: ['Repository', '仓库'],
  token: ['Hugging Face token', 'Hugging Face 令牌'],
  tokenHint: [
    'Needed for gated and private models. It is not stored.',
    '受限模型和私有模型需要令牌。令牌不会被保存。',
  ],
  rateLimited: ["Waiting for the hub's rate limit", '正在等待 Hub 解除限流'],
  downloaded: ['Downloaded', '已下载'],
  noFiles: ['Choose the files to upload.', '请选择要上传的文件。'],
  registered: [(ref: string) => `Registered ${ref}`, (ref) => `已注册 ${ref}`],
  registeredBy: ['Registered by', '注册者'],
  commit: ['Commit', '提交'],
  dirty: ['(with uncommitted changes)', '（含未提交的更改）'],
  image: ['Image', '镜像'],
  inputs: ['Inputs', '输入'],
})

export const stages = texts({
  None: ['None', '无'],
  Developing: ['Developing', '开发中'],
  Staging: ['Staging', '预发布'],
  Production: ['Production', '生产'],
  Archived: ['Archived', '已归档'],
})
