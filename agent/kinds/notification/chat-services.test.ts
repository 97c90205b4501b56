// The bodies and the replies are those in each service's documentation, whose addresses are in chat-services.ts.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { expect, it } from 'vitest'
import { newSigningKey } from '../../../contract/kinds/notification.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { sendWebhook } from './send.ts'

const feishu = '/open-apis/bot/v2/hook/secret-token-1234'
const dingTalk = '/robot/send?access_token=secret-token-1234'
const weCom = '/cgi-bin/webhook/send?key=secret-token-1234'
const discord = '/api/webhooks/1234/secret-token-1234?thread_id=5'

/** Sends a message that contains `id` to a server with a fixed reply. */
async function send(path: string, reply: object | string, { status = 200, id = 'x' } = {}) {
  const received: { url?: string | undefined; body?: unknown } = {}
  await using server = createServer((request, response) => {
    void json(request).then((body) => {
      Object.assign(received, { url: request.url, body })
      response.writeHead(status).end(typeof reply === 'string' ? reply : JSON.stringify(reply))
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const error = await sendWebhook(
    { webhook_hosts: [host], smtp: null },
    { url: `http://${host}${path}`, signing_key: newSigningKey() },
    { id: '1', at: '2027-01-01T00:00:00Z', event: 'test', text: message('notification.test', { id }) },
  ).then(
    () => null,
    (cause: Error) => cause.message.replace(host, 'HOST'),
  )
  return { ...received, error }
}

const text = expect.stringMatching(/^Submarine: /) as string

it.each([
  [feishu, { code: 0, data: {}, msg: 'success' }, { msg_type: 'text', content: { text } }],
  [dingTalk, { errcode: 0, errmsg: 'ok' }, { msgtype: 'text', text: { content: text } }],
  [weCom, { errcode: 0, errmsg: 'ok' }, { msgtype: 'text', text: { content: text } }],
])('sends plain text to %s', async (url, reply, body) => {
  expect(await send(url, reply)).toEqual({ url, body, error: null })
})

it('makes Discord confirm a message, and show it without formatting or mentions', async () => {
  expect(await send(discord, { id: '6' }, { id: '__init__' })).toEqual({
    url: `${discord}&wait=true`,
    body: { content: expect.stringContaining('\\_\\_init\\_\\_') as string, allowed_mentions: { parse: [] } },
    error: null,
  })
  expect((await send('/api/webhooks/1234/token/slack', 'ok')).body).toMatchObject({ type: 'test' })
})

it.each([feishu, dingTalk, weCom, discord])(
  'shortens a long message to %s, and mentions nobody',
  async (url) => {
    const { body } = await send(url, {}, { id: `<at user_id="all"><@ana>${'训😀'.repeat(9000)}` })
    const sent = /Submarine: .*…/.exec(JSON.stringify(body).replaceAll(/\\(.)/g, '$1'))?.[0] ?? ''
    expect(Buffer.byteLength(sent)).toBeGreaterThan(1990)
    expect(Buffer.byteLength(sent)).toBeLessThanOrEqual(2000)
    expect(sent).not.toMatch(/(?<!\\)<(at|@)|\\u/)
  },
)

it.each([
  [
    feishu,
    200,
    { code: 19024, msg: 'Key Words Not Found' },
    'Feishu or Lark refused the message: Key Words Not Found (code 19024)',
  ],
  [
    dingTalk,
    200,
    { errcode: 310000, errmsg: 'sign not match' },
    'DingTalk refused the message: sign not match (code 310000)',
  ],
  [
    weCom,
    200,
    { errcode: 93000, errmsg: 'bad\nsecret-token-1234' },
    'WeCom refused the message: bad *** (code 93000)',
  ],
  [weCom, 200, '<html>Log in</html>', 'HOST did not confirm the message. Check the URL.'],
  [
    discord,
    404,
    { message: 'Unknown Webhook', code: 10015 },
    'HOST responded with HTTP 404: Unknown Webhook (code 10015)',
  ],
  [
    '/relay',
    200,
    { code: 19002, msg: 'params error' },
    'HOST refused the message: params error (code 19002)',
  ],
  ['/relay', 200, { ok: false, error: 'not_authed' }, 'HOST refused the message: not_authed'],
  [
    '/teams',
    200,
    'Webhook message delivery failed with error: HTTP error 429',
    'HOST refused the message: HTTP error 429',
  ],
  ['/internal', 403, { message: 'private' }, 'HOST responded with HTTP 403.'],
  ['/slack', 200, 'ok', null],
  ['/relay', 200, { code: 200, msg: 'done', error: null }, null],
  ['/relay', 204, '', null],
])('reports the true result if %s replies with %i and %j', async (url, status, reply, error) => {
  expect((await send(url, reply, { status })).error).toBe(error)
})
