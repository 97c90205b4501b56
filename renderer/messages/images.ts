import { count } from '../ui/format.ts'
import { texts } from './language.ts'

export const t = texts({
  images: ['Images', '镜像'],
  image: ['Image', '镜像'],
  registries: ['Registries', '镜像仓库'],
  replicas: ['Replicas', '副本'],
  lastUsed: ['Last used', '最近使用'],
  nodes: ['Nodes', '节点'],
  on: [(image: string, node: string) => `${image} on ${node}`, (image, node) => `${node} 上的 ${image}`],
  noImages: ['No images', '没有镜像'],
  imagesHint: [
    'Imported images can run on any node without a registry. Images already in a node’s Docker Engine are also listed.',
    '导入的镜像无需镜像仓库即可在任意节点上运行。节点 Docker Engine 中已有的镜像也会列出。',
  ],
  importImage: ['Import image', '导入镜像'],
  pullImage: ['Pull image', '拉取镜像'],

  notPresent: ['not present', '不存在'],
  pullFailed: ['pull failed', '拉取失败'],
  removalFailed: ['removal failed', '移除失败'],
  pullPending: ['pull pending', '等待拉取'],
  removalPending: ['removal pending', '等待移除'],
  ready: ['ready', '就绪'],
  readyWithReplica: ['ready, has replica', '就绪，有副本'],
  replicaOnly: ['replica only', '仅有副本'],
  of: [(part: string, whole: string) => `${part} of ${whole}`, (part, whole) => `${part} / ${whole}`],
  readyOn: [
    (ready: number, all: number) => `ready on ${ready} of ${all}`,
    (ready, all) => `${ready}/${all} 就绪`,
  ],
  inProgress: [(nodes: number) => `, ${nodes} in progress`, (nodes) => `，${nodes} 个进行中`],
  failed: [(nodes: number) => `, ${nodes} failed`, (nodes) => `，${nodes} 个失败`],
  replicaCount: [
    (replicas: number) => (replicas ? count(replicas, 'replica') : 'No reachable replica'),
    (replicas) => (replicas ? `${replicas} 个副本` : '没有可访问的副本'),
  ],
  notReplicated: ['not replicated', '无副本'],

  notPulled: [(image: string) => `Failed to pull ${image}`, (image) => `无法拉取 ${image}`],
  notRemovedFromNode: [
    (image: string) => `Failed to remove ${image} from the node`,
    (image) => `无法从该节点移除 ${image}`,
  ],
  removeFrom: [(node: string) => `Remove from ${node}`, (node) => `从 ${node} 移除`],
  pullTo: [(node: string) => `Pull to ${node}`, (node) => `拉取到 ${node}`],
  pull: ['Pull', '拉取'],
  removeEffect: [
    'Nodes that already have the image in Docker keep it, but other nodes can no longer pull it from the cluster. The copies in Docker use disk space until an admin removes them from each node.',
    'Docker 中已有该镜像的节点会保留它，但其他节点无法再从集群拉取。Docker 中的副本会继续占用磁盘空间，直到管理员将其从各节点移除。',
  ],
  removeFromCluster: ['Delete from cluster', '从集群删除'],
  pullToAll: ['Pull to all nodes', '拉取到所有节点'],
  done: ['Done', '完成'],

  uploadRestarted: [
    'The node has lost the upload. Sending it again.',
    '节点丢失了已上传的数据，正在重新发送。',
  ],
  fileHint: [
    'An archive from `docker save IMAGE -o FILE`, or an OCI image layout (plain or compressed). To resume an interrupted upload, choose the same file.',
    '`docker save IMAGE -o FILE` 生成的归档，或 OCI 镜像布局（可压缩）。如需继续中断的上传，请选择同一文件。',
  ],
  nameHint: [
    'Overrides the names in the archive. Members must prefix it with their user or team name.',
    '覆盖归档中的名称。成员必须以自己的用户名或团队名作为前缀。',
  ],
  imported: [(names: string) => `Imported ${names}`, (names) => `已导入 ${names}`],

  pullTitle: ['Pull image', '拉取镜像'],
  pullHint: [
    'Imported images are pulled from the cluster, and all others from their registry. Failures are shown for each node.',
    '已导入的镜像从集群拉取，其他镜像从镜像仓库拉取。失败原因会按节点显示。',
  ],
  expectedName: ['expected an image name such as python:3.12', '应为镜像名称，例如 python:3.12'],
  nodesHint: ['Default: all nodes with Docker Engine.', '默认为所有装有 Docker Engine 的节点。'],
  pulling: [
    (nodes: string, image: string) => `Pulling ${image} to ${nodes}`,
    (nodes, image) => `正在将 ${image} 拉取到 ${nodes}`,
  ],

  buildImage: ['Build image', '构建镜像'],
  build: ['Build', '构建'],
  context: ['Build context', '构建上下文'],
  contextHint: [
    'The files for COPY. A .dockerignore file applies.',
    'COPY 使用的文件。.dockerignore 文件会生效。',
  ],
  dockerfile: ['Dockerfile content', 'Dockerfile 内容'],
  dockerfileHint: ['Default: the file Dockerfile in the context.', '默认为上下文中的 Dockerfile 文件。'],
  buildArgs: ['Build arguments', '构建参数'],
  target: ['Target stage', '目标阶段'],
  buildMemory: ['Memory', '内存'],
  isPublic: ['Let all users run the image', '允许所有用户运行此镜像'],
  pushImage: ['Push image', '推送镜像'],
  push: ['Push', '推送'],
  destination: ['Name in the registry', '镜像仓库中的名称'],
  pushed: [(name: string) => `Pushed ${name}`, (name) => `已推送 ${name}`],

  retention: ['Retention of unused images', '未使用镜像的保留期'],
  editRetention: ['Edit retention', '编辑保留期'],
  cleanUpNow: ['Clean up now…', '立即清理…'],
  protectedImages: [
    'Cleanup never removes the last copy of an image, images that pending or running jobs need, or images added to Docker outside Submarine.',
    '清理不会移除镜像的最后一个副本、排队或运行中任务所需的镜像，以及在 Submarine 之外添加到 Docker 的镜像。',
  ],
  removedCount: [
    (images: number) => `${count(images, 'image')} removed`,
    (images) => `已移除 ${images} 个镜像`,
  ],
  cleanupFailed: ['Image cleanup failed', '镜像清理失败'],
  removeCount: [
    (images: number) => `Remove ${count(images, 'image')}?`,
    (images) => `移除 ${images} 个镜像？`,
  ],
  nothingToRemove: ['Nothing to remove', '没有可移除的镜像'],
  nothingToRemoveHint: [
    'Under the saved policy, all images are still needed or within their retention period.',
    '按照已保存的策略，所有镜像仍在使用或未超过保留期。',
  ],
  fromCluster: [
    (image: string, size: string) => `${image} from the cluster (${size})`,
    (image, size) => `集群中的 ${image}（${size}）`,
  ],
  fromNode: [
    (image: string, node: string, size: string) => `${image} from ${node} (${size})`,
    (image, node, size) => `${node} 上的 ${image}（${size}）`,
  ],
})

export const registries = texts({
  registry: ['Registry', '镜像仓库'],
  userName: ['User name', '用户名'],
  tls: ['TLS verification', 'TLS 验证'],
  added: ['Added', '添加时间'],
  by: ['{time} by {who}', '{time}，由 {who}'],
  anonymous: ['anonymous', '匿名'],
  unverified: ['none (insecure)', '不验证（不安全）'],
  customCa: ['custom CA', '自定义 CA'],
  publicCas: ['public CAs', '公共 CA'],
  none: ['No registries', '没有镜像仓库'],
  hint: [
    'Add a registry if it requires a login or uses a custom CA. The settings apply to all nodes.',
    '需要登录或使用自定义 CA 的镜像仓库须在此添加，设置对所有节点生效。',
  ],
  add: ['New registry', '新建镜像仓库'],
  removeEffect: [
    'The registry’s credentials are deleted. Images already pulled stay on the nodes, but further pulls that require a login will fail.',
    '该仓库的凭据会被删除。已拉取的镜像仍保留在节点上，但之后需要登录的拉取将失败。',
  ],
  registryAdded: [(host: string) => `Added registry ${host}`, (host) => `已添加镜像仓库 ${host}`],
  host: ['Host', '主机'],
  hostHint: [
    'The registry part of an image name. Use docker.io for Docker Hub.',
    '镜像名称中的仓库地址部分。Docker Hub 为 docker.io。',
  ],
  password: ['Password', '密码'],
  passwordHint: [
    'Stored encrypted, never displayed, and sent only to this registry.',
    '加密保存，不向任何人显示，仅发送给该仓库。',
  ],
  ca: ['CA certificate', 'CA 证书'],
  caHint: [
    'In PEM format. Required if the registry’s certificate is not signed by a public CA.',
    'PEM 格式。仓库证书不是由公共 CA 签发时必填。',
  ],
  insecure: [
    'Allow plain HTTP or an unverified certificate (insecure)',
    '允许明文 HTTP 或未经验证的证书（不安全）',
  ],
})
