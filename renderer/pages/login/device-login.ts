import type { DeviceLogin } from '../../../contract/cluster/identity.ts'
import type { LoginReply } from '../../../contract/api/objects.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { Api } from '../../api/client.ts'
import { isTransient, sleep } from '../../api/retry.ts'
import { t } from '../../messages/login.ts'

/**
 * Logs in with the OAuth device flow (RFC 8628): the user confirms a code in their browser. Resolves to
 * undefined if `signal` aborts. Throws ProblemError if the code expires or the provider does not support the
 * flow.
 */
export async function logInWithDeviceCode(
  api: Pick<Api, 'call'>,
  { name, title }: { readonly name: string; readonly title: string },
  show: (begun: DeviceLogin) => void,
  signal: AbortSignal,
  wait = sleep,
): Promise<LoginReply | undefined> {
  const params = { provider: name }
  const begun = await api.call('login.device', { params }).catch((error: unknown) => {
    if (!(error instanceof ProblemError) || error.code !== 'unsupported') throw error
    throw new ProblemError('unsupported', t.browserOnly(title), { hint: t.useBrowser })
  })
  show(begun)
  for (let { interval } = begun; Date.now() < Date.parse(begun.expires_at);) {
    await wait(interval * 1000, signal)
    if (signal.aborted) return undefined
    const answer = await api
      .call('login.poll', { params, body: { handle: begun.handle } })
      .catch((error: unknown) => {
        // Keep polling through a leader election, so that the user's code stays valid.
        if (!isTransient(error)) throw error
      })
    if (answer?.login) return answer.login
    interval = answer?.interval ?? interval
  }
  throw new ProblemError('bad_credentials', t.codeExpired, { hint: t.retryLogin })
}
