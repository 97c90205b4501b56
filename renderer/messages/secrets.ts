import { texts } from './language.ts'

export const t = texts({
  create: ['New secret', '新建机密'],
  empty: ['No secrets', '没有机密'],
  hint: [
    'Store credentials for S3, Git and registries, and Kerberos keytabs. To use one, list it under secrets in an experiment’s YAML.',
    '保存 S3、Git、镜像仓库的凭据以及 Kerberos keytab。使用时，请在实验 YAML 的 secrets 下列出。',
  ],
  deleteEffect: [
    'Running tasks keep their copy. Tasks that need this secret and start later will fail.',
    '运行中的任务会保留已获得的副本；之后启动且需要此机密的任务会失败。',
  ],

  kind: ['Kind', '类型'],
  kindHint: ['Only a label, except for a keytab.', '除 keytab 外，类型仅用作标签。'],
  nameHint: ['Experiments refer to the secret by this name.', '实验通过此名称引用该机密。'],
  principal: ['Principal', 'Principal'],
  principalHint: [
    'For example, ana@LAB.EXAMPLE. Tasks get a Kerberos ticket for this principal.',
    '例如 ana@LAB.EXAMPLE。任务会获得该主体的 Kerberos 票据。',
  ],
  url: ['Server URL', '服务器 URL'],
  urlHint: [
    'The cluster uses this token or SSH key to fetch code and data from URLs that begin like this.',
    '从以此开头的 URL 获取代码和数据时，集群会使用此令牌或 SSH 密钥。',
  ],
  knownHosts: ['SSH host keys', 'SSH 主机密钥'],
  knownHostsHint: ['The output of `ssh-keyscan HOST`.', '`ssh-keyscan HOST` 的输出。'],
  value: ['Value', '值'],
  pasted: [
    (lines: number) => `Pasted ${lines} lines. Typing replaces them.`,
    (lines) => `已粘贴 ${lines} 行。继续输入将替换这些内容。`,
  ],
  useHint: [
    'A secret is a file in /run/secrets. To get a variable instead, enter its name, such as HF_TOKEN.',
    '机密是 /run/secrets 中的文件。如需环境变量，请输入变量名，例如 HF_TOKEN。',
  ],
  valueHint: ['The value is encrypted and is never shown again.', '该值会加密保存，且不会再次显示。'],
  orFile: ['Or upload a file', '或上传文件'],
  tooLarge: [(size: number) => `The file is larger than ${size} KiB.`, (size) => `文件超过 ${size} KiB。`],
})

export const secretKinds = texts({
  generic: ['Generic', '通用'],
  s3: ['S3 or IAM', 'S3 或 IAM'],
  git: ['Git', 'Git'],
  registry: ['Registry', '镜像仓库'],
  keytab: ['Kerberos keytab', 'Kerberos keytab 文件'],
  storage: ['Storage login', '外部存储凭据'],
})
