import { texts } from './language.ts'

export const t = texts({
  create: ['New storage', '新建外部存储'],
  empty: ['No storages', '没有外部存储'],
  hint: [
    'Connect S3, HDFS, Azure Blob, NFS or PostgreSQL. Each user logs in with their own credentials.',
    '连接 S3、HDFS、Azure Blob、NFS 或 PostgreSQL。每位用户使用自己的凭据登录。',
  ],
  outputs: ['Set location of logs and outputs', '设置日志和输出的位置'],
  outputsUrl: ['Directory on a storage', '外部存储上的目录'],
  outputsHint: [
    'When a job ends, its logs and outputs are moved there with your credentials. Leave this empty to store them on the nodes.',
    '作业结束后，其日志和输出将使用你的凭据移动到该位置。留空则存储在节点上。',
  ],
  outputsPending: [(count: number) => `Not moved yet: ${count}`, (count) => `尚未移动：${count}`],
  outputsSaved: ['Location saved', '位置已保存'],
  deleteEffect: [
    'The data on the server is not deleted. Datasets on this storage can no longer be read.',
    '服务器上的数据不会被删除。位于此外部存储的数据集将无法再读取。',
  ],

  type: ['Type', '类型'],
  url: ['URL', 'URL'],
  urlChanged: ['If you change the URL, users must log in again.', '更改 URL 后，用户需要重新登录。'],
  path: ['Host path', '宿主机路径'],
  pathHint: ['The path at which the nodes mount the share.', '各节点挂载该共享目录的路径。'],
  region: ['Region', '区域'],
  buckets: ['Buckets', '存储桶'],
  containers: ['Containers', '容器'],
  bucketsHint: ['Separated by commas. Default: all.', '以逗号分隔。默认为全部。'],
  filesystem: ['Default file system', '默认文件系统'],
  filesystemHint: [
    'For Hadoop clients in tasks. Without it, they use WebHDFS.',
    '供任务中的 Hadoop 客户端使用。留空则使用 WebHDFS。',
  ],
  ca: ['CA certificate', 'CA 证书'],
  caHint: [
    'In PEM format. Needed only if the nodes do not trust the server already.',
    'PEM 格式。仅在节点尚不信任该服务器时需要。',
  ],

  access: ['Your access', '我的访问'],
  loggedIn: ['Logged in', '已登录'],
  notLoggedIn: ['Not logged in', '未登录'],
  logIn: ['Log in', '登录'],
  logInTo: [(id: string) => `Log in to ${id}`, (id) => `登录 ${id}`],
  loggedInTo: [(id: string) => `Logged in to ${id}`, (id) => `已登录 ${id}`],
  loginHint: [
    (url: string) =>
      `Your credentials are tested on ${url}, and then stored as a secret. To log out, delete that secret.`,
    (url) => `凭据会先在 ${url} 上测试，然后保存为机密。要退出登录，请删除该机密。`,
  ],
  method: ['Login method', '登录方式'],
  check: ['Check connection', '检查连接'],
  checkOne: [(id: string) => `Check connection to ${id}`, (id) => `检查连接 ${id}`],
  connected: [
    (id: string, secret: string | null) =>
      `Connected to ${id} ${secret ? `with the secret ${secret}` : 'without credentials'}`,
    (id, secret) => (secret ? `已使用机密 ${secret} 连接到 ${id}` : `已连接到 ${id}（未使用凭据）`),
  ],
  notConnected: [(id: string) => `Could not connect to ${id}`, (id) => `无法连接到 ${id}`],

  storages: ['Storages', '外部存储'],
  storagesHint: [
    (names: string) =>
      `Tasks get their addresses and your credentials. Separate them by commas. Available: ${names}`,
    (names) => `任务会获得其地址和您的凭据。以逗号分隔。可用：${names}`,
  ],
})

export const typeNames = {
  s3: 'S3',
  hdfs: 'HDFS',
  azure: 'Azure Blob',
  nfs: 'NFS',
  postgres: 'PostgreSQL',
}

export const credentialNames = texts({
  access_key: ['Access key ID', '访问密钥 ID'],
  secret_key: ['Secret access key', '私有访问密钥'],
  session_token: ['Session token', '会话令牌'],
  account_key: ['Account key', '账户密钥'],
  sas_token: ['SAS token', 'SAS 令牌'],
  user: ['User name', '用户名'],
  password: ['Password', '密码'],
  delegation_token: ['Delegation token', '委派令牌'],
})
