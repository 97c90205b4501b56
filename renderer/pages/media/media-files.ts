import { problemOf } from '../../../contract/api/client.ts'
import { loggedHtmlCsp } from '../../../contract/api/csp.ts'
import { mediaTypeOf } from '../../../contract/tracking/media-types.ts'
import { sameOrigin } from '../../api/client.ts'

/** The largest files that the console reads itself, in bytes. */
export const mediaLimits = { html: 8 * 1024 ** 2, table: 64 * 1024 ** 2 } as const

/** Downloads a file. Throws ProblemError, or RangeError if it has more than `most` bytes. */
export async function loadFile(url: string, most: number): Promise<Blob> {
  const response = await sameOrigin(url, {})
  if (!response.ok) throw await problemOf(response)
  if (Number(response.headers.get('content-length')) <= most) return response.blob()
  await response.body?.cancel()
  throw new RangeError('The file is too large.')
}

/** Whether the cluster can serve a file now. It downloads at most one byte. */
export const isAvailable = (url: string): Promise<boolean> =>
  sameOrigin(url, { headers: { range: 'bytes=0-0' } }).then(
    ({ ok, status }) => ok || status === 416,
    () => false,
  )

/** Returns the document for a sandboxed frame. */
export async function htmlSource(url: string): Promise<string> {
  const head = document.createElement('meta')
  Object.assign(head, { httpEquiv: 'content-security-policy', content: loggedHtmlCsp })
  const html = await (await loadFile(url, mediaLimits.html)).text()
  // wandb adds a link to its own style sheet. The policy would block it, but with an error in the browser's log.
  return head.outerHTML + html.replace(/<link [^<>]*app\.wandb\.ai[^<>]*>/, '')
}

/** Returns how to show a file in a table's cell. */
export const typeOfFile = (path: string) =>
  (['image', 'audio', 'video'] as const).find((type) => mediaTypeOf(path)?.startsWith(type)) ?? 'file'
