import type { Send } from '../../contract/api/client.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { uploadHeader } from '../../main/bridge/names.ts'
import { t } from '../messages/api.ts'
import { askDesktop, inDesktop } from './desktop.ts'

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
      if (inDesktop() && init.body instanceof Blob) followInDesktop(request, init.body, onProgress)
      request.send(init.body as XMLHttpRequestBodyInit)
    })

/** Electron fires no progress events, and would finish an aborted upload. */
function followInDesktop(request: XMLHttpRequest, { size }: Blob, onProgress: (bytes: number) => void): void {
  const id = crypto.randomUUID()
  request.setRequestHeader(uploadHeader, id)
  const report = async () => {
    const { sent } = await askDesktop('uploads.progress', { id })
    if (sent && request.readyState !== XMLHttpRequest.DONE) onProgress(sent)
  }
  const timer = setInterval(() => void report(), 250)
  request.addEventListener('abort', () => void askDesktop('uploads.cancel', { id }))
  request.addEventListener('load', () => onProgress(size))
  request.addEventListener('loadend', () => clearInterval(timer))
}
