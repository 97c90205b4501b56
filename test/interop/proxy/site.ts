// A site around a cluster: DNS names, a certificate that its computers trust, nginx and an SSH server.
import { type ChildProcess, spawn } from 'node:child_process'
import { hash, X509Certificate } from 'node:crypto'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { Browser } from 'playwright'
import { findNode } from '../../../cli/pinned-node.js'
import { eventually, freePorts } from '../../cluster/lab.ts'
import { launch } from '../../e2e/browser.ts'
import { exec } from '../serving/cluster.ts'
import type { Hosts } from '../training/hosts.ts'

const root = path.join(import.meta.dirname, '../../..')
const names = ['ml', 'bare', 'alias', 'unknown', 's0.nb'].map((name) => `${name}.example.org`)
const newCertificate = `openssl req -x509 -newkey rsa:2048 -nodes -days 7 -keyout privkey.pem -out fullchain.pem -subj /CN=site -addext 'subjectAltName=DNS:*.example.org,DNS:*.nb.example.org'`

/** All names lead to gpu-2, which also runs nginx. bare.example.org does not pass the Host header. */
export class Site {
  tunnel = ''
  readonly #hosts: Hosts
  readonly #children: ChildProcess[] = []

  constructor(hosts: Hosts) {
    this.#hosts = hosts
  }

  file(name: string): string {
    return path.join(this.#hosts.directory, name)
  }

  async start(): Promise<void> {
    const { host } = this.#hosts.machine('gpu-2')
    await writeFile(this.file('hosts'), `127.0.0.1 localhost\n${host.address} ${names.join(' ')}\n`)
    await this.sh(
      `${newCertificate}; cp gpu-1/agent/tls/ca.pem submarine-ca.pem; ssh-keygen -qt ed25519 -N '' -f id`,
    )
    const guide = await readFile(path.join(root, 'docs/admin/remote-access.md'), 'utf8')
    const config = (/```nginx\n([^`]+)/.exec(guide)?.[1] ?? '')
      .replaceAll('/etc/nginx/', this.file('/'))
      .replace('10.0.0.1', host.address)
    const bare = config
      .slice(config.indexOf('server {'))
      .replace(/server_name .*/, 'server_name bare.example.org;')
      .replace('$submarine_port', '7460')
      .replace(/proxy_set_header Host .*/, '')
    await writeFile(
      this.file('nginx.conf'),
      `daemon off; pid ${this.file('nginx.pid')}; events {} http { access_log off; ${config} ${bare} }`,
    )
    this.background(
      host.command(['/usr/sbin/nginx', '-e', 'stderr', '-c', this.file('nginx.conf')]).join(' '),
    )
    await mkdir('/run/sshd', { recursive: true })
    const [port] = await freePorts(1)
    const sshd = `/usr/sbin/sshd -i -f /dev/null -h ${this.file('id')} -o StrictModes=no -o AuthorizedKeysFile=${this.file('id.pub')}`
    this.background(
      `ssh -qN -F none -i id -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o 'ProxyCommand=${sshd}' -L ${port}:${host.address}:7460 jump`,
    )
    this.tunnel = `https://localhost:${port}`
    await eventually('nginx and ssh listen', () =>
      this.sh(`curl -k ${this.tunnel}/livez; curl https://ml.example.org`).then(
        () => true,
        () => false,
      ),
    )
  }

  /** Chromium accepts only the site's certificate. */
  async browser(): Promise<Browser> {
    const { publicKey } = new X509Certificate(await readFile(this.file('fullchain.pem')))
    return launch(process.env, [
      `--host-resolver-rules=MAP *.example.org ${this.#hosts.machine('gpu-2').host.address}`,
      `--ignore-certificate-errors-spki-list=${hash('sha256', publicKey.export({ type: 'spki', format: 'der' }), 'base64')}`,
    ])
  }

  /** Runs a script on a user's computer, where `$submarine` is the CLI, and returns its stdout. */
  async sh(script: string): Promise<string> {
    return (await exec('unshare', ...this.#laptop(script))).stdout
  }

  background(command: string) {
    const child = spawn('unshare', ...this.#laptop(`exec ${command}`))
    child.stderr.pipe(process.stderr)
    this.#children.push(child)
    return child
  }

  stop(): void {
    for (const child of this.#children) child.kill()
  }

  #laptop(script: string) {
    const trusted = this.file('fullchain.pem')
    const env = {
      PATH: process.env['PATH'],
      HOME: this.file('home'),
      PYTHONPATH: path.join(root, 'sdk/python'),
      submarine: `${findNode()} ${root}/cli/index.ts`,
      SSL_CERT_FILE: trusted,
      CURL_CA_BUNDLE: trusted,
    }
    return [
      ['--mount', 'sh', '-ec', `mount --bind hosts /etc/hosts; ${script}`],
      { env, cwd: this.file('') },
    ] as const
  }
}
