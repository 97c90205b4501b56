import { texts } from './language.ts'

export const t = texts({
  create: ['New dataset', '新建数据集'],
  empty: ['No datasets', '没有数据集'],
  hint: [
    'A dataset is named, versioned data that experiments and notebooks mount read-only.',
    '数据集是带有名称和版本的数据，可由实验和 Notebook 以只读方式挂载。',
  ],
  deleteEffect: ['Files on a storage or a host path stay.', '外部存储或宿主机路径中的文件会保留。'],

  location: ['Location', '位置'],
  uploaded: [(size: string) => `Upload (${size})`, (size) => `上传（${size}）`],
  tags: ['Tags', '标签'],
  tagsHint: ['Separated by commas', '以逗号分隔'],
  cachedOn: ['Cached on', '缓存节点'],
  files: ['Files', '文件'],
  versions: ['Versions', '版本'],
  lineage: ['Lineage', '血缘'],
  noFiles: ['No files', '没有文件'],

  newVersion: ['New version', '新建版本'],
  newVersionOf: [(id: string) => `New version of ${id}`, (id) => `新建 ${id} 的版本`],
  source: ['Source', '来源'],
  upload: ['Upload', '上传'],
  replacesAll: [
    'A new version has only the data that you choose here. To add files, choose the earlier ones too.',
    '新版本只包含此处选择的数据。如需添加文件，请同时选择原有文件。',
  ],
  chooseFiles: ['Choose the files to upload.', '请选择要上传的文件。'],
  path: ['Host path', '宿主机路径'],
  pathHint: ['A path on the nodes that you are allowed to mount.', '节点上允许您挂载的路径。'],
  url: ['URL', 'URL'],
  urlHint: [
    'Begins with `s3://`, `hdfs://`, `abfs://`, `nfs://` or `https://`.',
    '以 `s3://`、`hdfs://`、`abfs://`、`nfs://` 或 `https://` 开头。',
  ],
  storage: ['Storage', '外部存储'],
  storageHint: ['Needed only if the URL matches several storages.', '仅在 URL 匹配多个外部存储时需要。'],
  outputs: ['Experiment outputs', '实验输出'],
  outputsHint: ['`EXPERIMENT[/PATH]`. The files are copied.', '格式为 `EXPERIMENT[/PATH]`。文件会被复制。'],

  usedBy: ['Experiments that used this version', '使用过此版本的实验'],
  unused: ['No experiment has used this version', '尚无实验使用此版本'],
  derivedModels: ['Derived models', '衍生的模型'],
  derivedDatasets: ['Derived datasets', '衍生的数据集'],

  query: ['Query', '查询'],
  queryOne: [(id: string) => `Query ${id}`, (id) => `查询 ${id}`],
  runQuery: ['Run query', '运行查询'],
  sql: ['SQL query', 'SQL 查询'],
  sqlHint: [
    'Each dataset is a table of the same name. With a PostgreSQL storage, the query runs in that database. The result is saved as `result.csv`.',
    '每个数据集对应一张同名的表。使用 PostgreSQL 外部存储时，查询在该数据库中运行。结果保存为 `result.csv`。',
  ],
  downloadResult: ['Download result', '下载结果'],

  datasets: ['Datasets', '数据集'],
})
