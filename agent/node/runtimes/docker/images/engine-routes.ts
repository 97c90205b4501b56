// Reaches a registry the way this host's Docker Engine does: through its mirrors and proxy, and with its CAs.
import { readdir, readFile } from 'node:fs/promises'
import { createSecureContext, getCACertificates, type SecureContext } from 'node:tls'
import { EnvHttpProxyAgent } from 'undici'
import { guarded } from '../../../../net/link-local-guard.ts'
import type { EngineFacts } from '../../../host/docker-engine.ts'
import { hub, originsOf, type Route } from './upstream.ts'

/** Returns the routes to a registry and to its mirrors. They share `dispatcher`, which the caller must destroy. */
export async function engineRoutes(facts: EngineFacts, host: string) {
  const { HttpProxy: httpProxy = '', HttpsProxy: httpsProxy = '', NoProxy = '', RegistryConfig } = facts
  const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/.test(host)
  const insecure = isLoopback || RegistryConfig?.IndexConfigs?.[host]?.Secure === false
  const tls = { secureContext: await trustFor(host), rejectUnauthorized: !insecure }
  const dispatcher = new EnvHttpProxyAgent({
    httpProxy,
    httpsProxy,
    noProxy: isLoopback ? '*' : NoProxy,
    connect: guarded(tls),
    requestTls: tls,
  })
  const mirrors = (host === hub ? (RegistryConfig?.Mirrors ?? []) : []).map((url): Route => ({
    dispatcher,
    origins: [url.replace(/\/$/, '')],
    insecure: url.startsWith('http:'),
  }))
  return { dispatcher, mirrors, direct: { dispatcher, origins: originsOf(host, insecure), insecure } }
}

/** Parsing the system's CAs takes tens of milliseconds. */
let systemTrust: SecureContext | undefined

async function trustFor(host: string): Promise<SecureContext> {
  const directory = `/etc/docker/certs.d/${host}`
  const names = (await readdir(directory).catch(() => [])).filter((name) => name.endsWith('.crt'))
  const own = await Promise.all(names.map((name) => readFile(`${directory}/${name}`, 'utf8')))
  const create = () =>
    createSecureContext({ ca: [...getCACertificates(), ...getCACertificates('system'), ...own] })
  return own.length ? create() : (systemTrust ??= create())
}
