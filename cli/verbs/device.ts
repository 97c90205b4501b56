import { setTimeout as delay } from 'node:timers/promises'
import type { Client } from '../../contract/api/client.ts'
import type { LoginReply } from '../../contract/api/objects.ts'
import { passesByItself, ProblemError } from '../../contract/api/problem.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'

/** OAuth 2.0 Device Authorization Grant (RFC 8628), of which the agent does the part that needs the client's secret. */
export async function signInByBrowser(
  terminal: Terminal,
  client: Client,
  provider: string,
): Promise<LoginReply> {
  const params = { provider }
  const { verification_uri, verification_uri_complete, user_code, interval, expires_at, handle } =
    await client.call('login.device', { params })
  terminal.err(
    `Open this page in a browser, on any machine, and confirm the code ${plain(user_code)}:\n  ${plain(verification_uri_complete ?? verification_uri)}\n`,
  )
  for (let wait = interval; Date.now() < Date.parse(expires_at);) {
    await delay(wait * 1000)
    const answer = await client.call('login.poll', { params, body: { handle } }).catch((error: unknown) => {
      // The person is confirming just now: an election must not cost them the code.
      if (!passesByItself(error)) throw error
    })
    if (answer?.login) return answer.login
    wait = answer?.interval ?? wait
  }
  throw new ProblemError('bad_credentials', 'nobody confirmed the code in time', {
    hint: 'Run the command again.',
  })
}
