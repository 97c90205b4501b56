// The URLs of code and data. They never contain credentials, because specs are visible to other users.
import { isOfHost } from '../cluster/hosts.ts'
import { isInside, line } from '../grammar/text.ts'
import type { StorageType } from '../kinds/storage.ts'
import type { Invalid } from '../messages/validation.ts'

/** A file or directory on a storage, a web server, or the nodes. */
export interface DataLocation {
  readonly type: Exclude<StorageType, 'postgres'> | 'http' | 'path'
  /** The part that selects the storage: a bucket, a NameNode, an Azure account, or the name of an NFS storage. */
  readonly authority: string
  /** The key within the storage, without a first or last "/". For S3 and Azure it begins with the bucket. */
  readonly key: string
}

export const dataUrlExamples =
  's3://BUCKET/KEY, hdfs:///PATH, abfs://CONTAINER@ACCOUNT/PATH, nfs://STORAGE/PATH, https://HOST/PATH or /HOST/PATH'

/** A task gets the credentials of the storages that such URLs in its command or variables name. */
export const storageUrls = /\b(?:s3a?|hdfs|abfss?|wasbs?):\/\/[\w.@:-]*/g

const schemes: Readonly<Record<string, DataLocation['type']>> = {
  s3: 's3',
  s3a: 's3',
  hdfs: 'hdfs',
  nfs: 'nfs',
  http: 'http',
  https: 'http',
  abfs: 'azure',
  abfss: 'azure',
  wasb: 'azure',
  wasbs: 'azure',
}
const noPassword = {
  error: 'must not contain a password or token; store it with `submarine secret set --url`',
}

/** Parses the URL of a file or directory. Only HTTP URLs are percent-encoded. */
export function parseDataUrl(url: string): DataLocation | Invalid {
  const [, scheme = '', authority = '', path = ''] = /^(?:([a-z0-9]+):\/\/([^/]*))?(\/.*)?$/.exec(url) ?? []
  const type = scheme ? (Object.hasOwn(schemes, scheme) ? schemes[scheme] : undefined) : path && 'path'
  if (!type) return { error: `expected ${dataUrlExamples}` }
  if (type === 'http')
    return faultOfServerUrl(url) ?? { type, authority, key: path.slice(1).replace(/[?#].*/, '') }
  if (/^[^:]*:.*@/.test(authority)) return noPassword
  const key = path.slice(1).replace(/\/$/, '')
  if (key && !isInside(key)) return { error: 'expected a path without ".", "..", "//" or backslashes' }
  if ((type === 'path' || type === 'nfs') && (/[:,]/.test(key) || key.length > 500))
    return { error: 'expected a path of at most 500 characters, without ":" or ","' }
  if (type === 'path' || type === 'hdfs') return { type, authority, key }
  const [, first, account = ''] = /^([\w.-]+)(?:@(\w+)(?:[.-][\w.-]*)?)?$/.exec(authority) ?? []
  if (!first || /^\.+$/.test(first) || (account && type !== 'azure'))
    return { error: `expected ${dataUrlExamples}` }
  if (type === 'nfs') return { type, authority, key }
  return { type, authority: type === 's3' ? first : account, key: key ? `${first}/${key}` : first }
}

/** Like `parseDataUrl`, for a URL that has been validated. */
export const locationOf = (url: string) => parseDataUrl(url) as DataLocation

export const DataUrl = line(2000).superRefine((url, ctx) => {
  const parsed = parseDataUrl(url)
  if ('error' in parsed) ctx.addIssue({ code: 'custom', message: parsed.error })
})

/** Converts git's short form, USER@HOST:PATH, to a URL. Returns null for text that is neither. */
export const serverUrl = (text: string): URL | null =>
  URL.parse(text.replace(/^([\w.-]+@[\w.-]+):(?!\/\/)\/?/, 'ssh://$1/'))

/** Returns what is wrong with the URL of a server, if anything. `protocols` have no colon. */
export function faultOfServerUrl(text: string, protocols = ['http', 'https']): Invalid | undefined {
  const url = serverUrl(text)
  if (
    !url ||
    /[\s\\]/.test(text) ||
    !protocols.includes(url.protocol.slice(0, -1)) ||
    !/^[\w[]/.test(url.hostname)
  )
    return { error: `expected a URL that begins with ${protocols.map((one) => `${one}://`).join(' or ')}` }
  // Hosting services accept a token as the user name.
  if (url.password || (url.username && !(url.protocol === 'ssh:' && /^\w[\w.-]*$/.test(url.username))))
    return noPassword
  if (isLocalHost(url.hostname))
    return {
      error: `${url.hostname} is a loopback or link-local address; use the server's address in the network`,
    }
  return undefined
}

/** Whether a host name or address means the machine itself, or its cloud provider's metadata service. */
export function isLocalHost(host: string): boolean {
  const name =
    URL.parse(`http://${host.includes(':') ? `[${host.replace(/[[\]]/g, '')}]` : host}`)?.hostname ?? ''
  return (
    isOfHost(name) || /^((127|0)(\.\d+){3}|\[::1?\]|\[::ffff:(7f..|0):.*|(.*\.)?localhost\.?)$/.test(name)
  )
}

/** Returns the server and path of a URL in a form that can be compared by prefix. User names are ignored. */
export function urlPrefix(text: string): string | undefined {
  const url = serverUrl(text)
  return url ? `${url.protocol}//${url.host}${url.pathname.replace(/(\.git)?\/?$/, '')}/` : undefined
}

/** Whether `url` is on the server of `scope`, at or below its path. */
export function isBelowUrl(url: string, scope: string): boolean {
  const outer = urlPrefix(scope)
  return !!outer && !!urlPrefix(url)?.startsWith(outer)
}
