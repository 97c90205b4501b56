// Reads a kubeconfig (https://kubernetes.io/docs/reference/config-api/kubeconfig.v1/).
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import type { RequestOptions } from 'node:https'
import { promisify } from 'node:util'
import { parse } from 'yaml'
import { z } from 'zod'
import { isOfHost } from '../../../contract/index.ts'

const text = z.string().optional()
const Exec = z.object({
  apiVersion: z.string(),
  command: z.string(),
  args: z.array(z.string()).nullish(),
  env: z.array(z.object({ name: z.string(), value: z.string() })).nullish(),
})
const Cluster = z.looseObject({
  server: z.url(),
  'tls-server-name': text,
  'certificate-authority': text,
  'certificate-authority-data': text,
})
const User = z.looseObject({
  token: text,
  tokenFile: text,
  'client-certificate': text,
  'client-certificate-data': text,
  'client-key': text,
  'client-key-data': text,
  exec: Exec.nullish(),
})
const Context = z.object({ cluster: z.string(), user: z.string(), namespace: text })
const Kubeconfig = z.object({
  'current-context': text,
  contexts: z.array(z.object({ name: z.string(), context: Context })),
  clusters: z.array(z.object({ name: z.string(), cluster: Cluster })),
  users: z.array(z.object({ name: z.string(), user: User })),
})
const Login = z.object({
  token: text,
  clientCertificateData: text,
  clientKeyData: text,
  expirationTimestamp: text,
})

const usesHost = ['exec', 'tokenFile', 'client-certificate', 'client-key', 'certificate-authority']
const unsupported = ['auth-provider', 'username', 'as', 'proxy-url', 'insecure-skip-tls-verify']
const remedy =
  'Use a kubeconfig with an embedded CA and a service account token (see /docs/admin/kubernetes in the console).'

export interface Access {
  readonly server: string
  readonly namespace: string | undefined
  /** Returns the TLS options and headers for a request. */
  options(): Promise<RequestOptions>
}

/** Throws if the context is unusable, or needs this host's programs or files without being `trusted`. */
export function readKubeconfig(source: string, wanted: string | undefined, trusted: boolean): Access {
  const config = decode('The kubeconfig', Kubeconfig, source)
  const { context } = named('Context', config.contexts, wanted || config['current-context'])
  const { cluster } = named('Cluster', config.clusters, context.cluster)
  const { user } = named('User', config.users, context.user)
  const has = (key: string) => Boolean(cluster[key] || user[key])
  if (unsupported.some(has))
    throw new Error(`The kubeconfig uses "${unsupported.find(has)}", which is not supported. ${remedy}`)
  if (!trusted && usesHost.some(has))
    throw new Error(
      `The kubeconfig uses "${usesHost.find(has)}", but this host does not let credentials run programs or read files. ${remedy}`,
    )
  const { protocol, hostname } = new URL(cluster.server)
  if (protocol !== 'https:' || isOfHost(hostname))
    throw new Error("The kubeconfig's server must be an https:// URL, and not a link-local address.")

  const logIn = user.exec && cachedLogin(user.exec)
  return {
    server: cluster.server.replace(/\/$/, ''),
    namespace: context.namespace,
    async options() {
      const login = await logIn?.()
      const token = login?.token ?? (await load(undefined, user.tokenFile)) ?? user.token
      return {
        servername: cluster['tls-server-name'],
        ca: await load(cluster['certificate-authority-data'], cluster['certificate-authority']),
        cert:
          login?.clientCertificateData ??
          (await load(user['client-certificate-data'], user['client-certificate'])),
        key: login?.clientKeyData ?? (await load(user['client-key-data'], user['client-key'])),
        headers: token ? { authorization: `Bearer ${token.trim()}` } : {},
      }
    },
  }
}

/** The parser's own errors are not passed on, because they quote the source, which holds credentials. */
function decode<T>(what: string, schema: z.ZodType<T>, source: string): T {
  try {
    return schema.parse(parse(source, { logLevel: 'error' }))
  } catch (error) {
    const field = error instanceof z.ZodError && error.issues[0]?.path.join('.')
    throw new Error(field ? `${what} has no valid "${field}".` : `${what} is not a YAML or JSON object.`)
  }
}

function named<T extends { name: string }>(kind: string, entries: T[], name = ''): T {
  const found = entries.find((entry) => entry.name === name)
  if (found) return found
  throw new Error(
    `${kind} "${name}" not found. The kubeconfig has: ${entries.map((entry) => entry.name).join(', ')}.`,
  )
}

async function load(base64: string | undefined, file: string | undefined): Promise<string | undefined> {
  if (base64) return Buffer.from(base64, 'base64').toString()
  return file ? readFile(file, 'utf8') : undefined
}

/** Returns a function that runs a credential plug-in, and reuses its answer for at most five minutes. */
function cachedLogin({ apiVersion, command, args, env }: z.infer<typeof Exec>) {
  let login: z.infer<typeof Login> = {}
  let renewAt = 0
  return async () => {
    if (Date.now() < renewAt) return login
    const { stdout } = await promisify(execFile)(command, args ?? [], {
      timeout: 15_000,
      env: {
        ...process.env,
        ...Object.fromEntries((env ?? []).map(({ name, value }) => [name, value])),
        KUBERNETES_EXEC_INFO: JSON.stringify({
          apiVersion,
          kind: 'ExecCredential',
          spec: { interactive: false },
        }),
      },
    }).catch(({ code, stderr }: { code: string | number | null; stderr: string }) => {
      throw new Error(`The login program ${command} failed (${code ?? 'timeout'}). ${stderr.slice(-500)}`)
    })
    login = decode(`The output of ${command}`, z.object({ status: Login }), stdout).status
    renewAt = Math.min(
      Date.now() + 300_000,
      (Date.parse(login.expirationTimestamp ?? '') || Infinity) - 30_000,
    )
    return login
  }
}
