import { texts } from './language.ts'

export const t = texts({
  create: ['New notification', '新建通知'],
  empty: ['No notifications', '没有通知'],
  hint: [
    'Get a webhook or an email when your experiments end, fail, are preempted or leave GPUs idle.',
    '在实验结束、失败、被抢占或 GPU 空闲时接收 Webhook 或邮件。',
  ],
  deleteEffect: ['Pending messages are not sent.', '待发送的消息将不再发送。'],
  destination: ['Destination', '发送目标'],
  emailHint: [
    "Email goes to your account's address, which an admin sets.",
    '邮件将发送到你的账户邮箱，该邮箱由管理员设置。',
  ],
  url: ['Webhook URL', 'Webhook 地址'],
  urlHint: ['An admin must allow the host.', '该主机须经管理员允许。'],
  unchanged: ['Leave this empty to use the saved value.', '留空则使用已保存的值。'],
  keyHint: [
    'Copy this signing key if your receiver verifies signatures. The key is shown only once.',
    '如果接收方需要验证签名，请复制此签名密钥。密钥仅显示一次。',
  ],
  events: ['Events', '事件'],
  lastDelivery: ['Last delivery', '最近发送'],
  delivered: ['Delivered', '已送达'],
  failed: ['Delivery failed', '发送失败'],
  failedHint: ['Check the destination and the notification settings.', '请检查发送目标和通知设置。'],
  backlog: [
    (pending: number, dropped: number) => `${pending} pending, ${dropped} dropped`,
    (pending, dropped) => `${pending} 条待发送，${dropped} 条已丢弃`,
  ],
  test: ['Send test', '发送测试'],
  settings: ['Set webhook hosts and SMTP server', '设置 Webhook 主机和 SMTP 服务器'],
  settingsSaved: ['Settings saved', '设置已保存'],
  hosts: ['Allowed webhook hosts', '允许的 Webhook 主机'],
  hostsHint: [
    'HOST, HOST:PORT or *.DOMAIN, separated by commas. Without a port, only HTTPS is allowed.',
    'HOST、HOST:PORT 或 *.DOMAIN，用逗号分隔。未指定端口时仅允许 HTTPS。',
  ],
  server: ['SMTP server', 'SMTP 服务器'],
  port: ['Port', '端口'],
  security: ['Encryption', '加密'],
  from: ['Sender address', '发件人地址'],
  user: ['SMTP user', 'SMTP 用户'],
  password: ['SMTP password', 'SMTP 密码'],
  allowHost: [
    (host: string) => `Allow webhooks to ${host} for all users`,
    (host) => `允许所有用户向 ${host} 发送 Webhook`,
  ],
})

export const typeNames = texts({ webhook: ['Webhook', 'Webhook 回调'], email: ['Email', '邮件'] })
export const securityNames = texts({
  starttls: ['STARTTLS', 'STARTTLS 加密'],
  tls: ['TLS', 'TLS 加密'],
  none: ['None', '无'],
})
export const eventNames = texts({
  end: ['End (any result)', '结束（任何结果）'],
  failure: ['Failure', '失败'],
  preemption: ['Preemption', '抢占'],
  idle: ['Idle GPUs', 'GPU 空闲'],
  cluster: ['Cluster warnings', '集群警告'],
})
