import type { DeviceLogin } from '../../../contract/cluster/identity.ts'
import type { LoginReply } from '../../../contract/api/objects.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { Api } from '../../api/client.ts'
import { isTransient, sleep } from '../../api/retry.ts'
import { t } from '../../messages/login.ts'

/**
 * The desktop app's way to an identity provider, whose pages it does not show: they are in the person's browser, where a code is
 * confirmed. Undefined: it was given up.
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
        // The person is confirming just now: an election must not cost them the code.
        if (!isTransient(error)) throw error
      })
    if (answer?.login) return answer.login
    interval = answer?.interval ?? interval
  }
  throw new ProblemError('bad_credentials', t.codeExpired, { hint: t.retryLogin })
}
