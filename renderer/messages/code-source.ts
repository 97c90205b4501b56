import { texts } from './language.ts'

export const t = texts({
  source: ['Code source', '代码来源'],
  upload: ['Upload', '上传'],
  git: ['Git', 'Git'],
  archive: ['Archive', '压缩包'],
  repository: ['Repository URL', '仓库 URL'],
  repositoryHint: [
    'HTTPS or SSH. For a private repository, create a secret with the URL of its server.',
    'HTTPS 或 SSH。对于私有仓库，请创建一个带有其服务器 URL 的机密。',
  ],
  ref: ['Branch, tag or commit', '分支、标签或提交'],
  refHint: ["Default: the repository's default branch.", '默认使用仓库的默认分支。'],
  archiveUrl: ['Archive URL', '压缩包 URL'],
  archiveHint: [
    'A tar or zip file at `s3://`, `hdfs://`, `abfs://`, `nfs://`, `https://` or a host path.',
    '位于 `s3://`、`hdfs://`、`abfs://`、`nfs://`、`https://` 或宿主机路径的 tar 或 zip 文件。',
  ],
  pinned: [(version: string) => `Pinned to \`${version}\`.`, (version) => `已固定为 \`${version}\`。`],
  unpin: ['Fetch again', '重新获取'],
  fetching: [(size: string) => `Fetching… ${size}`, (size) => `正在获取… ${size}`],
})
