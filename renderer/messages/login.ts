import { texts } from './language.ts'

export const t = texts({
  signIn: ['Sign in', '登录'],
  signInWith: [(provider: string) => `Sign in with ${provider}`, (provider) => `使用 ${provider} 登录`],
  otherWays: ['Other ways to sign in', '其他登录方式'],
  confirmCode: [
    'Confirm the code **{code}** on the page of {provider} in your browser.',
    '请在浏览器中 {provider} 的页面上确认代码 **{code}**。',
  ],
  openPage: ['Open the page', '打开页面'],
  notConfirmed: ['Nobody confirmed the code in time', '代码未在规定时间内得到确认'],
  beginAgain: ['Begin again.', '请重新开始。'],
  browserAlone: [
    (provider: string) => `${provider} lets people in by a browser alone`,
    (provider) => `${provider} 只支持在浏览器中登录`,
  ],
  useBrowser: [
    'Open the console in a browser, at the address of any host of the cluster.',
    '请在浏览器中打开控制台，地址是集群中任意一台主机的地址。',
  ],
  to: ['to **{cluster}**, by way of {node}', '登录到 **{cluster}**，经由 {node}'],
  userName: ['User name', '用户名'],
  password: ['Password', '密码'],
  firstTime: ['First time here?', '第一次使用？'],
  demoPassword: [
    'The demo printed a user name and a password in its terminal, right below this address.',
    '演示程序已在终端中输出用户名和密码，就在此地址的下方。',
  ],
  firstPassword: [
    'The first agent printed a user name and a password when it created the cluster. Whoever set it up has them.',
    '第一个 Agent 在创建集群时输出了用户名和密码，请向搭建集群的人索取。',
  ],

  choosePassword: ['Choose a password', '设置密码'],
  oneTime: [
    'The password of **{user}** is a one-time one. Choose one that only you know.',
    '**{user}** 的密码是一次性密码。请设置一个只有您自己知道的密码。',
  ],
  oneTimePassword: ['One-time password', '一次性密码'],
  newPassword: ['New password', '新密码'],
  atLeast: ['At least 10 characters.', '至少 10 个字符。'],
  tooShort: ['At least 10 characters are needed.', '密码至少需要 10 个字符。'],
  again: ['The same again', '再次输入'],
  differs: ['The two are not the same.', '两次输入不一致。'],
  setPassword: ['Set the password', '保存密码'],

  warns: ['Your browser warns about the certificate?', '浏览器提示证书有问题？'],
  trust: [
    'The cluster signs its own certificates. To trust them once and for all, download {certificate}, make sure that its SHA-256 fingerprint is the one that the agent printed when it started, and add it to the authorities of your browser or system.',
    '集群使用自己签发的证书。要永久信任它们，请下载{certificate}，确认其 SHA-256 指纹与 Agent 启动时输出的一致，然后将它添加到浏览器或系统的受信任颁发机构中。',
  ],
  certificate: ['the cluster’s CA certificate', '集群的 CA 证书'],
  fingerprint: ['fingerprint', '指纹'],
})
