import { ProblemError } from '../../../contract/api/problem.ts'
import { askDesktop, inDesktop } from '../../api/desktop.ts'
import type { Console } from '../../app/context.ts'
import { t } from '../../messages/notebooks.ts'

/** Opens a session in a new tab, or in a window of the desktop app. */
export async function openSession(
  { api, notices }: Console,
  session: string,
  body: { notebook?: string; port?: number } = {},
): Promise<void> {
  try {
    if (inDesktop()) return void (await askDesktop('sessions.open', { session, ...body }))
    const { url, needs_forward } = await api.call('sessions.open', {
      params: { session },
      body,
    })
    if (needs_forward)
      notices.bad(t.notOpened, new ProblemError('conflict', t.needsForward(session), { hint: '' }))
    else window.open(url, '_blank', 'noreferrer')
  } catch (error) {
    notices.bad(t.notOpened, error)
  }
}
