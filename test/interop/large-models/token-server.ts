// A replica that streams at the speed of a GPU. Its arguments are the port and the host.
import { createServer, type ServerResponse } from 'node:http'
import { sendTinyChunks } from './tiny-chunks.ts'

const tokenMs = 20

/** Returns an event with the fields that llama.cpp sends for each token. */
function tokenEvent(number: number): string {
  const chunk = {
    choices: [{ finish_reason: null, index: 0, delta: { content: String(number) } }],
    created: 1_760_000_000,
    id: `chatcmpl-${'x'.repeat(32)}`,
    model: 'admin/chat',
    system_fingerprint: 'b9222',
    object: 'chat.completion.chunk',
  }
  return `data: ${JSON.stringify(chunk)}\n\n`
}

function sendTokens(response: ServerResponse, count: number): void {
  const began = performance.now()
  let sent = 0
  const timer = setInterval(() => {
    while (sent < Math.min(count, (performance.now() - began) / tokenMs)) response.write(tokenEvent(sent++))
    if (sent === count) response.end()
  }, tokenMs)
  response.once('close', () => clearInterval(timer))
}

createServer(({ url = '', socket }, response) => {
  response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
  if (url === '/tiny') sendTinyChunks(socket)
  else sendTokens(response, Number(/tokens=(\d+)/.exec(url)?.[1] ?? 0))
}).listen(Number(process.argv[2]), process.argv[3])
