// Reads the user's settings for pip, uv and other download tools, so that we reach what those tools reach.
import { readFileSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import tls from 'node:tls'
import { EnvHttpProxyAgent } from 'undici'
import type { Terminal } from '../terminal.ts'

export function readIfPresent(file: string | undefined): string {
  try {
    return file ? readFileSync(file, 'utf8') : ''
  } catch {
    return ''
  }
}

export class NetworkSettings {
  readonly #env: Terminal['env']
  readonly #home: string
  readonly #pipConfig: string
  readonly #logins = new Map<string, string>()

  constructor(env: Terminal['env']) {
    this.#env = env
    this.#home = env.HOME || os.homedir()
    const config = env.XDG_CONFIG_HOME || env.APPDATA || `${this.#home}/.config`
    const pipDirectories = [
      `${config}/pip`,
      `${this.#home}/Library/Application Support/pip`,
      `${this.#home}/.pip`,
      '/etc',
    ]
    this.#pipConfig = [
      env.PIP_CONFIG_FILE,
      `${config}/pip/pip.ini`,
      ...pipDirectories.map((at) => `${at}/pip.conf`),
    ]
      .map(readIfPresent)
      .join('\n')
    const variables = Object.keys(env).filter((name) => /^(UV|PIP)_.*INDEX/.test(name))
    this.learnLogins([this.#pipConfig, ...variables.map((name) => env[name] ?? '')])
    this.learnLogins([env.UV_CONFIG_FILE, `${config}/uv/uv.toml`, '/etc/uv/uv.toml'].map(readIfPresent))
  }

  /** The index that replaces PyPI, if one is set for pip or in uv's variables. uv reads its own files. */
  get index(): string | undefined {
    return this.#env.UV_DEFAULT_INDEX || this.#env.UV_INDEX_URL || this.pip('index-url')
  }

  get caFile(): string | undefined {
    return this.#env.SSL_CERT_FILE || this.#env.REQUESTS_CA_BUNDLE || this.pip('cert')
  }

  pip(name: string): string | undefined {
    const inFile = new RegExp(`^${name.replaceAll('-', '[-_]')} *[=:]\\s*(\\S+)`, 'm').exec(this.#pipConfig)
    return this.#env[`PIP_${name.toUpperCase().replaceAll('-', '_')}`] || inFile?.[1]
  }

  /** Remembers the passwords in the URLs of indexes, because uv leaves them out of the URLs of files. */
  learnLogins(texts: readonly string[]): void {
    for (const [found] of texts.join('\n').matchAll(/https?:\/\/[^\s/@]+@[^\s/"']+/g)) {
      const url = URL.parse(found)
      if (url) this.#logins.set(url.origin, decodeURIComponent(`${url.username}:${url.password}`))
    }
  }

  /** Returns the Authorization header for a URL, from an index's URL or the netrc file. */
  headersFor({ origin, hostname }: URL): Record<string, string> {
    const entry = readIfPresent(this.#env.NETRC || path.join(this.#home, '.netrc'))
      .split(/\b(?:machine|default)\s+/)
      .find((one) => one.split(/\s/, 1)[0] === hostname)
    const field = (name: string) => new RegExp(`\\s${name}\\s+(\\S+)`).exec(entry ?? '')?.[1] ?? ''
    const login = this.#logins.get(origin) ?? (entry && `${field('login')}:${field('password')}`)
    return login ? { authorization: `Basic ${Buffer.from(login).toString('base64')}` } : {}
  }

  dispatcher(): EnvHttpProxyAgent {
    const variable = (name: string) => this.#env[name] ?? this.#env[name.toUpperCase()] ?? ''
    const files = [this.caFile, this.#env.NODE_EXTRA_CA_CERTS].map(readIfPresent).filter(Boolean)
    const trust = { ca: [...tls.rootCertificates, ...files] }
    return new EnvHttpProxyAgent({
      httpProxy: variable('http_proxy'),
      httpsProxy: variable('https_proxy'),
      noProxy: variable('no_proxy'),
      connect: trust,
      requestTls: trust,
    })
  }
}
