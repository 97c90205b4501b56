import { createHmac } from 'node:crypto'
import { Agent, request } from 'undici'
import { ProblemError } from '../../../contract/index.ts'
import { notificationLimits, type NotificationSettings } from '../../../contract/kinds/notification.ts'
import { render } from '../../../contract/messages/cluster.ts'
import { guarded } from '../../net/link-local-guard.ts'
import type { Notice } from '../../state/settings/rows.ts'
import { emailErrors } from '../../state/settings/notify.ts'
import { chatServiceOf, refusalOf } from './chat-services.ts'
import { trusted } from '../../api/identity/trust.ts'

const { timeoutMs } = notificationLimits
const maxReplyBytes = 64 * 1024

/** The sealed content of a webhook. */
export interface Webhook {
  readonly url: string
  readonly signing_key: string
}

/** Throws ProblemError `forbidden` unless an admin has allowed the URL's host and port. */
export function checkHost({ webhook_hosts }: NotificationSettings, url: string): void {
  const { protocol, hostname, port } = new URL(url)
  const host = protocol === 'https:' && !port ? hostname : `${hostname}:${port || 80}`
  const allowed = webhook_hosts.map((entry) => entry.replace(/:443$/, ''))
  if (!allowed.some((entry) => (entry.startsWith('*.') ? host.endsWith(entry.slice(1)) : host === entry)))
    throw new ProblemError('forbidden', `Webhooks are not allowed to reach ${host}.`, {
      hint: `Ask an admin to run \`submarine account notification settings --allow-host ${host}\`.`,
    })
}

/** Posts a notice, signed as Standard Webhooks 1.0 specifies. Throws unless the receiver accepts it. Redirects are errors. */
export async function sendWebhook(
  settings: NotificationSettings,
  { url, signing_key }: Webhook,
  notice: Notice,
): Promise<void> {
  checkHost(settings, url)
  const target = new URL(url)
  const service = chatServiceOf(target)
  for (const [name, value] of Object.entries(service?.query ?? {})) target.searchParams.set(name, value)
  const body = JSON.stringify(service ? service.body(render(notice.text)) : ownFormat(notice))
  const seconds = Math.floor(Date.now() / 1000)
  const key = Buffer.from(signing_key.replace('whsec_', ''), 'base64')
  const signature = createHmac('sha256', key).update(`${notice.id}.${seconds}.${body}`).digest('base64')
  const headers = {
    'content-type': 'application/json',
    'webhook-id': notice.id,
    'webhook-timestamp': String(seconds),
    'webhook-signature': `v1,${signature}`,
  }
  const dispatcher = new Agent({ connect: guarded({ ca: trusted(undefined) }) })
  try {
    const reply = await request(target, {
      method: 'POST',
      headers,
      body,
      dispatcher,
      signal: AbortSignal.timeout(timeoutMs),
    })
    const refusal = refusalOf(target, reply.statusCode, await startOf(reply.body))
    if (refusal) throw new Error(withoutTokens(refusal, target))
  } finally {
    await dispatcher.destroy()
  }
}

function ownFormat(notice: Notice): object {
  return {
    // Slack reads <…> as a link or a mention.
    text: render(notice.text).replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;'),
    type: notice.event,
    timestamp: notice.at,
    data: notice.experiment ?? notice.warning ?? {},
  }
}

async function startOf(body: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of body) {
    chunks.push(chunk)
    bytes += chunk.length
    if (bytes >= maxReplyBytes) break
  }
  return Buffer.concat(chunks).toString()
}

/** A reply may quote the URL, which is a secret also from those who can read the notification. */
function withoutTokens(text: string, { pathname, searchParams }: URL): string {
  const tokens = [...pathname.split('/'), ...searchParams.values()].filter((part) => part.length >= 12)
  const masked = tokens.reduce((result, token) => result.replaceAll(token, '***'), text)
  return masked.replaceAll(/\p{Cc}+/gu, ' ')
}

/** A `.catch` handler that adds the remedy to the error for an unknown CA, and throws. Nodemailer drops OpenSSL's code. */
export function explainUntrusted(error: Error): never {
  if (!/self.signed certificate|unable to (verify the first|get (local )?issuer) cert/.test(error.message))
    throw error
  const remedy = "An admin must add the server's CA to every node's trust store, and restart the agents."
  throw new Error(`${error.message.split(';')[0]}. ${remedy}`, { cause: error })
}

export async function sendEmail(
  { smtp }: NotificationSettings,
  password: string,
  address: string | undefined,
  notice: Notice,
): Promise<void> {
  if (!smtp) throw new Error(emailErrors.server)
  if (!address) throw new Error(emailErrors.address)
  const { host, port, security, user, from } = smtp
  const { createTransport } = await import('nodemailer')
  const text = render(notice.text)
  const details = notice.experiment ? `\nDetails: submarine experiment get ${notice.experiment.id}\n` : ''
  await createTransport({
    host,
    port,
    secure: security === 'tls',
    requireTLS: security === 'starttls',
    ignoreTLS: security === 'none',
    tls: { ca: trusted(undefined) },
    ...(user && { auth: { user, pass: password } }),
    connectionTimeout: timeoutMs,
    greetingTimeout: timeoutMs,
    socketTimeout: timeoutMs,
  }).sendMail({
    from,
    to: { name: '', address },
    subject: `[Submarine] ${text.slice(0, 120)}`,
    text: `${text}\n${details}`,
    headers: { 'Auto-Submitted': 'auto-generated' },
  })
}
