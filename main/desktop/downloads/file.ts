import { type FileRequest, saveFile } from '../../../client/transfer/save-file.ts'
import { problemOf, type Send } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { RemoteFileRequest } from '../../bridge/downloads.ts'

export interface SaveTools {
  readonly signal: AbortSignal
  /** `total` is NaN if the size is not known. */
  readonly onProgress: (bytes: number, total: number) => void
  /** Repeats a step while the cluster is unreachable. */
  readonly persist: <T>(step: () => Promise<T>) => Promise<T>
}
/** Creates the file or directory `target`. */
export type Save = (target: string, tools: SaveTools) => Promise<unknown>

/** The request throws ProblemError unless the response is a success. */
export const requestOf =
  (send: Send, { url, json, accept }: RemoteFileRequest): FileRequest =>
  async ({ headers, signal }) => {
    const response = await send(url, {
      ...(json !== undefined && { method: 'POST', body: json }),
      headers: {
        ...headers,
        accept: accept ?? '*/*',
        ...(json !== undefined && { 'content-type': 'application/json' }),
      },
      signal,
    })
    if (!response.ok) throw await problemOf(response)
    return response
  }

/** A file with a version resumes after an interruption. An export has none, and starts again. */
export const fileSaver =
  (request: FileRequest): Save =>
  (target, tools) => {
    const replaced = new ProblemError('conflict', 'A newer version was saved during the download.', {
      hint: 'Download the file again.',
    })
    return tools.persist(() => saveFile(target, request, { ...tools, replaced }))
  }

/** Returns the file name that the agent suggests (RFC 6266), or else the end of the URL's path. */
export async function suggestedName(request: FileRequest, url: string, signal: AbortSignal): Promise<string> {
  const { headers, body } = await request({ signal })
  await body?.cancel()
  const encoded = /filename\*=UTF-8''([^;]+)/.exec(headers.get('content-disposition') ?? '')?.[1]
  return decodeURIComponent(encoded ?? url.split('?')[0]?.split('/').at(-1) ?? '')
}
