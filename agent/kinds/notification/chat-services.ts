// The message formats and the replies of chat services. Several of them refuse a message with HTTP 200.
import { isDocument } from '../../../contract/flows/document.ts'

export interface ChatService {
  readonly name: string
  /** The path identifies the service, because each has several domains, and some can be self-hosted. */
  readonly path: RegExp
  readonly query?: Readonly<Record<string, string>>
  readonly body: (text: string) => object
  /** The service confirms each message with the code 0 in its reply. */
  readonly confirms?: true
}

/** Fits all services: Discord takes 2,000 characters, WeCom 2,048 bytes, and Feishu and DingTalk a body of 20 KB. */
const maxTextBytes = 2000

/** Bots can require a keyword, so every message starts with the same one. */
function fitted(text: string): string {
  const whole = `Submarine: ${text}`
  if (Buffer.byteLength(whole) <= maxTextBytes) return whole
  const { read } = new TextEncoder().encodeInto(whole, new Uint8Array(maxTextBytes - Buffer.byteLength('…')))
  return `${whole.slice(0, read)}…`
}

/** A quoted log line must not mention anyone. Feishu reads `<at …>` as a mention, and WeCom `<@…>`. */
const withoutMentions = (text: string) => text.replaceAll(/<(?=at\b|@)/gi, '< ')

const textMessage = (text: string) => ({ msgtype: 'text', text: { content: fitted(withoutMentions(text)) } })

const services: readonly ChatService[] = [
  {
    // https://open.feishu.cn/document/client-docs/bot-v3/add-custom-bot
    name: 'Feishu or Lark',
    path: /\/open-apis\/bot\/v2\/hook\//,
    body: (text) => ({ msg_type: 'text', content: { text: fitted(withoutMentions(text)) } }),
    confirms: true,
  },
  // https://open.dingtalk.com/document/development/robot-message-type
  { name: 'DingTalk', path: /\/robot\/send$/, body: textMessage, confirms: true },
  // https://developer.work.weixin.qq.com/document/path/91770
  { name: 'WeCom', path: /\/cgi-bin\/webhook\/send$/, body: textMessage, confirms: true },
  {
    // https://discord.com/developers/docs/resources/webhook#execute-webhook
    name: 'Discord',
    path: /\/api(\/v\d+)?\/webhooks\/\d+\/[^/]+\/?$/,
    // Otherwise Discord reports success before it has saved the message.
    query: { wait: 'true' },
    body: (text) => ({
      content: fitted(text.replaceAll(/[\\*_~`|[<]/g, '\\$&')),
      allowed_mentions: { parse: [] },
    }),
  },
]

/** Returns the service of a webhook, or undefined for a receiver that gets our own format. */
export const chatServiceOf = (url: URL): ChatService | undefined =>
  services.find(({ path }) => path.test(url.pathname))

/**
 * Returns why a receiver has not accepted a message, or undefined if it has. A webhook may point to an internal server,
 * so the result quotes only the fields that hold an error, and those of an HTTP error only for a chat service.
 */
export function refusalOf(url: URL, status: number, body: string): string | undefined {
  const service = chatServiceOf(url)
  const reply = fieldsOf(body)
  const code = reply['errcode'] ?? reply['code'] ?? reply['StatusCode']
  const text = ['errmsg', 'msg', 'message', 'StatusMessage', 'error', 'description']
    .map((name) => reply[name])
    .find((value) => typeof value === 'string' && value)
  const parts = [text, typeof code === 'number' && `(code ${code})`].filter(Boolean)
  const reason = parts.length ? `: ${parts.join(' ')}` : '.'
  if (status >= 300) return `${url.host} responded with HTTP ${status}${service ? reason : '.'}`
  const refused = `${service?.name ?? url.host} refused the message`
  if (service?.confirms) {
    if (code === 0) return undefined
    return code === undefined ? `${url.host} did not confirm the message. Check the URL.` : refused + reason
  }
  // Some receivers repeat their HTTP status as the code.
  const isErrorCode = typeof code === 'number' && code !== 0 && (code < 200 || code > 299)
  const saysFailure = reply['ok'] === false || reply['success'] === false || reply['status'] === 'error'
  const saysSuccess = reply['ok'] === true || reply['success'] === true
  if (saysFailure || (!saysSuccess && (isErrorCode || !!reply['error']))) return refused + reason
  // The connectors of Microsoft Teams reply in plain text.
  const teams = /^Webhook message delivery failed with error: (.*)/.exec(body)?.[1]
  return teams && `${refused}: ${teams}`
}

function fieldsOf(body: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(body)
    return isDocument(value) ? value : {}
  } catch {
    // Slack replies with "ok", and many receivers with nothing.
    return {}
  }
}
