import { texts } from './language.ts'

export const t = texts({
  logIn: ['Log in', '登录'],
  logInWith: [(provider: string) => `Log in with ${provider}`, (provider) => `使用 ${provider} 登录`],
  providers: ['Identity providers', '身份提供方'],
  confirmCode: [
    'Confirm the code **{code}** on the {provider} page in your browser.',
    '请在浏览器中 {provider} 的页面上确认代码 **{code}**。',
  ],
  openPage: ['Open browser', '打开浏览器'],
  codeExpired: ['The code expired before it was confirmed.', '代码在确认前已过期。'],
  retryLogin: ['Log in again to get a new code.', '请重新登录以获取新代码。'],
  browserOnly: [
    (provider: string) => `${provider} supports login only from a browser.`,
    (provider) => `${provider} 仅支持在浏览器中登录。`,
  ],
  useBrowser: [
    'Open the console in a browser, using the address of any node.',
    '请使用任意节点的地址在浏览器中打开控制台。',
  ],
  to: ['Cluster **{cluster}**, node {node}', '集群 **{cluster}**，节点 {node}'],
  userName: ['User name', '用户名'],
  password: ['Password', '密码'],
  firstTime: ['First time here?', '第一次使用？'],
  demoPassword: [
    'The demo printed a user name and password in the terminal, below the console address.',
    '演示程序已在终端中输出用户名和密码，位于控制台地址下方。',
  ],
  firstPassword: [
    'Ask your cluster admin for an account. The initial admin password was printed when the cluster was created.',
    '请向集群管理员申请账户。初始管理员密码已在创建集群时输出。',
  ],

  choosePassword: ['Choose a password', '设置密码'],
  oneTime: [
    '**{user}** has a one-time password. Set a new password to continue.',
    '**{user}** 使用的是一次性密码。请设置新密码后继续。',
  ],
  oneTimePassword: ['One-time password', '一次性密码'],
  newPassword: ['New password', '新密码'],
  atLeast: ['At least 10 characters.', '至少 10 个字符。'],
  tooShort: ['The password must have at least 10 characters.', '密码至少需要 10 个字符。'],
  confirmPassword: ['Confirm password', '确认密码'],
  mismatch: ['Passwords do not match.', '两次输入的密码不一致。'],
  setPassword: ['Set password', '保存密码'],

  warns: ['Seeing a certificate warning?', '浏览器提示证书有问题？'],
  trust: [
    'The cluster uses its own certificate authority (CA). Download {certificate} and check that its SHA-256 fingerprint matches the one that the agent printed at startup. Then add it to the trust store of your browser or system.',
    '集群使用自己的证书颁发机构（CA）。请下载{certificate}，确认其 SHA-256 指纹与 Agent 启动时输出的一致，然后将其添加到浏览器或系统的信任库中。',
  ],
  certificate: ['the cluster’s CA certificate', '集群的 CA 证书'],
  fingerprint: ['fingerprint', '指纹'],
})
