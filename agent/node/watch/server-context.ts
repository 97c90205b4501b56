import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import { z } from 'zod'

type Dial = (signal: AbortSignal) => Promise<Duplex>

/** A user's program answers. llama.cpp's /props includes the chat template, which can have tens of kilobytes. */
const maxBytes = 256 * 1024
const timeoutMs = 5000

const Tokens = z.int().min(1).max(1e9)
const Slot = z.object({ n_ctx: Tokens }).transform(({ n_ctx }) => n_ctx)
const Model = z.union([
  z.object({ max_model_len: Tokens }).transform(({ max_model_len }) => max_model_len),
  z.object({ meta: Slot }).transform(({ meta }) => meta),
])

/** vLLM lists its base model first. Older builds of llama.cpp have the figure only in /props. */
const sources = {
  '/v1/models': z.object({ data: z.tuple([Model], z.unknown()) }).transform(({ data }) => data[0]),
  '/props': z
    .object({ default_generation_settings: Slot })
    .transform((all) => all.default_generation_settings),
}

/**
 * Asks a ready model server how many tokens one request can use. Only the server knows: vLLM fits the context to the
 * free GPU memory, and llama.cpp divides it among parallel slots. Returns undefined if the server does not say.
 */
export async function askContext(dial: Dial): Promise<number | undefined> {
  const signal = AbortSignal.timeout(timeoutMs)
  for (const [path, schema] of Object.entries(sources)) {
    // A server need not have these routes.
    const { data } = schema.safeParse(await getJson(dial, path, signal).catch(() => undefined))
    if (data) return data
  }
  return undefined
}

async function getJson(dial: Dial, path: string, signal: AbortSignal): Promise<unknown> {
  const socket = await dial(signal)
  try {
    const request = get({ createConnection: () => socket, path, signal }).on('error', () => socket.destroy())
    const [response] = (await once(request, 'response', { signal })) as [IncomingMessage]
    let text = ''
    for await (const chunk of response.setEncoding('latin1')) {
      text += chunk as string
      if (text.length > maxBytes) return undefined
    }
    return JSON.parse(text)
  } finally {
    socket.destroy()
  }
}
