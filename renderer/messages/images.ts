import { count } from '../ui/format.ts'
import { texts } from './language.ts'

export const t = texts({
  images: ['Images', '镜像'],
  image: ['Image', '镜像'],
  parts: ['Parts of the images', '镜像的各部分'],
  registries: ['Registries', '镜像仓库'],
  cleanUp: ['Clean-up', '清理'],
  kept: ['Kept', '保存'],
  lastUsed: ['Last used', '最近使用'],
  nodes: ['Nodes', '节点'],
  on: [(image: string, node: string) => `${image} on ${node}`, (image, node) => `${node} 上的 ${image}`],
  noImages: ['No images', '没有镜像'],
  imagesHint: [
    'What is imported here runs on every node, without a registry. What nodes have of their own shows up too.',
    '在此导入的镜像无需镜像仓库即可在每个节点上运行。节点自己已有的镜像也会显示。',
  ],
  theImages: ['the images', '镜像'],
  importImage: ['Import an image', '导入镜像'],
  getByName: ['Get one by name', '按名称获取'],

  notThere: ['not there', '不存在'],
  notGot: ['could not get it', '获取失败'],
  notRemovedThere: ['could not remove it', '移除失败'],
  toGet: ['is to get it', '等待获取'],
  toRemove: ['is to remove it', '等待移除'],
  ready: ['ready', '就绪'],
  readyKeeps: ['ready, keeps a copy', '就绪，并保存副本'],
  keepsCopy: ['keeps a copy', '保存副本'],
  of: [(part: string, whole: string) => `${part} of ${whole}`, (part, whole) => `${part} / ${whole}`],
  readyOn: [
    (ready: number, all: number) => `ready on ${ready} of ${all}`,
    (ready, all) => `${ready}/${all} 就绪`,
  ],
  onTheWay: [(nodes: number) => `, ${nodes} on the way`, (nodes) => `，${nodes} 个传输中`],
  failed: [(nodes: number) => `, ${nodes} failed`, (nodes) => `，${nodes} 个失败`],
  copies: [(copies: number) => count(copies, 'copy', 'copies'), (copies) => `${copies} 个副本`],
  enginesOnly: ['engines only', '仅在引擎中'],

  notBrought: [
    (image: string) => `${image} could not be brought there`,
    (image) => `无法将 ${image} 传到该节点`,
  ],
  notTaken: [
    (image: string) => `${image} could not be removed there`,
    (image) => `无法从该节点移除 ${image}`,
  ],
  notKept: [
    (image: string) => `${image} is not kept by the cluster any more`,
    (image) => `集群不再保存 ${image}`,
  ],
  notRemoved: [(name: string) => `${name} could not be removed`, (name) => `无法移除 ${name}`],
  removeFrom: [(node: string) => `Remove from ${node}`, (node) => `从 ${node} 移除`],
  getTo: [(node: string) => `Get to ${node}`, (node) => `传到 ${node}`],
  get: ['Get', '获取'],
  removeEffect: [
    'The cluster’s copies go, and the names with them. What engines have stays there. Nobody can run it by name on another node after that.',
    '集群保存的副本及名称都会被移除；引擎中已有的仍会保留。此后将无法在其他节点上按名称运行它。',
  ],
  keepIt: ['Keep it', '保留'],
  removeForGood: ['Remove for good', '永久移除'],
  removeFromCluster: ['Remove from the cluster', '从集群移除'],
  getToAll: ['Get to all nodes', '传到所有节点'],
  done: ['Done', '完成'],

  fileHint: [
    'What `docker save IMAGE -o FILE` writes, or an OCI layout; .tar or .tar.gz.',
    '`docker save IMAGE -o FILE` 的输出或 OCI 布局；.tar 或 .tar.gz。',
  ],
  nameHint: [
    'Replaces the names in the file. Members must use their own or their team’s prefix.',
    '替代文件中的名称。成员必须使用自己或所在团队的前缀。',
  ],
  imported: [(names: string) => `Imported ${names}`, (names) => `已导入 ${names}`],

  getImage: ['Get an image by name', '按名称获取镜像'],
  getHint: [
    'From the cluster if it keeps it, else from its registry. A node that cannot get it says why.',
    '集群保存了就从集群获取，否则从镜像仓库获取。无法获取的节点会说明原因。',
  ],
  expectedName: ['expected an image name such as python:3.12', '应为镜像名称，例如 python:3.12'],
  noneChosen: ['None chosen: all that have a Docker Engine.', '不选表示所有装有 Docker Engine 的节点。'],
  willGet: [
    (nodes: string, image: string) => `${nodes} will get ${image}`,
    (nodes, image) => `${nodes} 将获取 ${image}`,
  ],

  howLong: ['How long unused images are kept', '未使用镜像的保留时间'],
  inEngines: ['In engines, days', '引擎中（天）'],
  inEnginesHint: [
    'What agents brought there and no task used; empty: for ever.',
    '由 Agent 传入且没有任务使用的镜像；留空表示永久。',
  ],
  byCluster: ['By the cluster, days', '集群中（天）'],
  byClusterHint: [
    'Imported images that an engine has too, and those without a name; empty: for ever.',
    '引擎中也有的已导入镜像，以及没有名称的镜像；留空表示永久。',
  ],
  expectedDays: ['expected a number of days, or nothing', '应为天数，或留空'],
  cleanUpNow: ['Clean up now…', '立即清理…'],
  never: [
    'Never the only copy there is, never what waits or runs, never what somebody else brought to an engine.',
    '绝不会清理唯一的副本、等待或运行中的任务所需的镜像，以及他人放入引擎的镜像。',
  ],
  policySaved: ['What is unused is kept as you said', '已保存保留策略'],
  policyNotSaved: ['The policy could not be saved', '无法保存策略'],
  removedCount: [
    (images: number) => `${count(images, 'image')} removed`,
    (images) => `已移除 ${images} 个镜像`,
  ],
  notLooked: ['Unused images could not be looked for', '无法查找未使用的镜像'],
  thePolicy: ['the policy', '策略'],
  removeCount: [
    (images: number) => `Remove ${count(images, 'image')}?`,
    (images) => `移除 ${images} 个镜像？`,
  ],
  nothingToRemove: ['Nothing to remove', '没有可移除的镜像'],
  allNeeded: [
    'By the policy as it is saved, nothing is old enough, or all of it is needed.',
    '按照已保存的策略，没有足够旧的镜像，或者它们都还需要。',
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
  signsInAs: ['Signs in as', '登录用户'],
  trustedBy: ['Trusted by', '信任依据'],
  added: ['Added', '添加时间'],
  by: ['{time} by {who}', '{time}，由 {who}'],
  nobody: ['nobody', '匿名'],
  notChecked: ['not checked', '不校验'],
  ownAuthority: ['its own authority', '自有颁发机构'],
  publicAuthorities: ['public authorities', '公共颁发机构'],
  forgotten: [
    (host: string) => `${host} and its password are forgotten`,
    (host) => `已删除 ${host} 及其密码`,
  ],
  none: ['No registries', '没有镜像仓库'],
  hint: [
    'One that asks for a password, or has a certificate of its own, is added once for all nodes.',
    '需要密码或使用自有证书的镜像仓库，只需为所有节点添加一次。',
  ],
  theRegistries: ['the registries', '镜像仓库'],
  add: ['Add a registry', '添加镜像仓库'],
  removeOne: [(host: string) => `Remove ${host}?`, (host) => `移除 ${host}？`],
  removeEffect: [
    'Its password is forgotten. What nodes got from it stays; what they lack cannot be had from it any more if it asks who pulls.',
    '其密码会被删除。节点已获取的镜像会保留；如果该仓库需要登录，则无法再从中获取其他镜像。',
  ],
  known: [(host: string) => `${host} is known to all nodes now`, (host) => `所有节点现在都可以使用 ${host}`],
  host: ['Host', '主机'],
  hostHint: [
    'As names of its images begin; docker.io for Docker Hub.',
    '即其镜像名称的开头部分；Docker Hub 为 docker.io。',
  ],
  password: ['Password', '密码'],
  passwordHint: [
    'Kept sealed, shown to nobody, and told to this registry alone.',
    '加密保存，不向任何人显示，仅发送给该仓库。',
  ],
  authority: ['Certificate authority', '证书颁发机构'],
  authorityHint: [
    'PEM text, if no public one signed its certificate.',
    'PEM 文本；证书由公共机构签发时无需填写。',
  ],
  insecure: ['Plain HTTP, or a certificate that nobody checks', '使用明文 HTTP，或不校验证书'],
})
