import { texts } from './language.ts'

export const t = texts({
  title: ['Public access', '公开访问'],
  edit: ['Configure', '配置'],
  urls: ['Public URLs', '公开 URL'],
  urlsHint: [
    'The URLs of DNS aliases and reverse proxies, separated by commas.',
    'DNS 别名和反向代理的 URL，以逗号分隔。',
  ],
  none: ['None', '无'],
  certificate: ['TLS certificate', 'TLS 证书'],
  validUntil: [
    (names: string, date: string) => `${names} (valid until ${date})`,
    (names, date) => `${names}（有效期至 ${date}）`,
  ],
  keep: ['Leave unchanged', '保持不变'],
  install: ['Install a certificate', '安装证书'],
  remove: ["Use the cluster's CA", '使用集群的 CA'],
  chain: ['Certificate chain (PEM)', '证书链（PEM）'],
  key: ['Private key (PEM)', '私钥（PEM）'],
})
