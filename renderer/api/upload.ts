import type { Send } from '../../contract/api/client.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { t } from '../messages/api.ts'

/** Returns a `Send` that reports upload progress in bytes, which `fetch` cannot do. */
export const sendWithProgress =
  (onProgress: (bytes: number) => void): Send =>
  (path, init) =>
    new Promise((resolve, reject) => {
      const request = new XMLHttpRequest()
      request.open(init.method ?? 'GET', path)
      for (const [name, value] of new Headers(init.headers)) request.setRequestHeader(name, value)
      request.responseType = 'text'
      request.upload.onprogress = ({ loaded }) => onProgress(loaded)
      request.onload = () =>
        resolve(
          new Response(request.status === 204 ? null : request.responseText, { status: request.status }),
        )
      request.onerror = () =>
        reject(
          new ProblemError('no_leader', t.uploadInterrupted, {
            hint: t.uploadInterruptedHint,
          }),
        )
      request.onabort = () => reject(new DOMException(t.uploadCancelled, 'AbortError'))
      init.signal?.addEventListener('abort', () => request.abort(), { once: true })
      request.send(init.body as XMLHttpRequestBodyInit)
    })
