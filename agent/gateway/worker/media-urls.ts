// llama.cpp downloads any image, audio or video whose text starts with "http", also from the lab's own network.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { GatewayError } from '../errors.ts'

/** The objects that hold a file, in the APIs of OpenAI and Anthropic. */
const mediaKeys = new Set(['image_url', 'video_url', 'input_audio', 'input_video', 'source'])
const bytesPerTurn = 16 * 1024
/** Enough for the longest key, if each of its characters is escaped. */
const prefixBytes = 72
const [quote, backslash, colon, comma, openObject, closeObject] = Buffer.from('"\\:,{}')

export const mediaUrlRefusal = () =>
  new GatewayError(
    400,
    'invalid_request',
    'This endpoint does not download images, audio or video. Send the file itself, as in "data:image/png;base64,…".',
  )

const prefixOf = (body: Buffer, start: number, end: number) =>
  body
    .toString('latin1', start, Math.min(end, start + prefixBytes))
    .replaceAll(/\\u([\da-f]{4})/gi, (_, code: string) => String.fromCharCode(parseInt(code, 16)))

/** Returns whether a JSON body asks for such a download. JSON.parse would block the gateway on a hostile body. */
export async function hasMediaUrl(body: Buffer): Promise<boolean> {
  let stringStart = 0
  let text = ''
  let key = ''
  let mediaDepth = 0
  for (let at = 0, pauseAt = bytesPerTurn; at < body.length; at++) {
    if (at >= pauseAt) pauseAt += await nextTurn(bytesPerTurn)
    const byte = body[at]
    if (stringStart) {
      if (byte === backslash) at++
      if (byte !== quote) continue
      text = prefixOf(body, stringStart, at)
      stringStart = 0
      if (isFile(key, mediaDepth > 0) && text.startsWith('http')) return true
    } else if (byte === quote) stringStart = at + 1
    else if (byte === colon) key = text
    else if (byte === comma) key = ''
    else if (byte === closeObject) mediaDepth = Math.max(0, mediaDepth - 1)
    else if (byte === openObject && (mediaDepth || mediaKeys.has(key))) mediaDepth++
  }
  return false
}

const isFile = (key: string, isInMedia: boolean) =>
  key === 'image_url' || key === 'video_url' || (isInMedia && (key === 'url' || key === 'data'))
