import { setTimeout as delay } from 'node:timers/promises'
import type { Client } from '../../../contract/api/client.ts'
import type { LoginReply } from '../../../contract/api/objects.ts'
import { passesByItself, ProblemError } from '../../../contract/api/problem.ts'
import { plain } from '../../output/table.ts'
import type { Terminal } from '../../terminal.ts'

/**
 * Logs in with the OAuth 2.0 Device Authorization Grant (RFC 8628). The agent makes the requests that need the
 * client secret. Throws ProblemError if the code expires.
 */
export async function logInWithBrowser(
  terminal: Terminal,
  client: Client,
  provider: string,
): Promise<LoginReply> {
  const params = { provider }
  const { verification_uri, verification_uri_complete, user_code, interval, expires_at, handle } =
    await client.call('login.device', { params })
  terminal.err(
    `Open this URL in a browser on any device, and confirm the code ${plain(user_code)}:\n  ${plain(verification_uri_complete ?? verification_uri)}\n`,
  )
  for (let wait = interval; Date.now() < Date.parse(expires_at);) {
    await delay(wait * 1000)
    const answer = await client.call('login.poll', { params, body: { handle } }).catch((error: unknown) => {
      // Keep polling through a leader election, so that the user's code stays valid.
      if (!passesByItself(error)) throw error
    })
    if (answer?.login) return answer.login
    wait = answer?.interval ?? wait
  }
  throw new ProblemError('bad_credentials', 'The code expired before it was confirmed.', {
    hint: 'Run the command again.',
  })
}
