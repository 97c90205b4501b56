import { ProblemError } from '../../../contract/api/problem.ts'
import type { Console } from '../../app/context.ts'
import { t } from '../../messages/notebooks.ts'

/** Opens a session in a new tab. The desktop app passes the link to the user's browser. */
export async function openSession(
  { api, notices }: Console,
  session: string,
  notebook?: string,
): Promise<void> {
  try {
    const { url, needs_forward } = await api.call('sessions.open', {
      params: { session },
      body: { notebook },
    })
    if (needs_forward)
      notices.bad(t.notOpened, new ProblemError('conflict', t.needsForward(session), { hint: '' }))
    else window.open(url, '_blank', 'noreferrer')
  } catch (error) {
    notices.bad(t.notOpened, error)
  }
}
