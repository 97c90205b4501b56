/**
 * A small model server for Node.js. It streams a fixed chat answer, which never ends if the question is "count", and
 * answers other requests with their body and the model's files. The question "think" gets only reasoning.
 */
export const serverScript = `
const [host, port, model] = process.argv.slice(2)
require('node:http').createServer(async (request, response) => {
  let text = ''
  for await (const piece of request) text += piece
  const body = JSON.parse(text || '{}')
  if (request.method === 'POST') console.log('POST', request.url)
  if (!body.messages) return response.end(JSON.stringify({ body, model }))
  const question = body.messages.at(-1).content
  if (question === 'fail') return response.writeHead(400).end('{"error":{"message":"The prompt is too long."}}')
  const send = (chunk) => response.write('data: ' + JSON.stringify(chunk) + '\\n\\n')
  response.writeHead(200, { 'content-type': 'text/event-stream' })
  if (question === 'think') {
    send({ choices: [{ delta: { content: null, reasoning: 'Let me think.' }, finish_reason: 'length' }] })
    return response.end()
  }
  send({ choices: [{ delta: { reasoning_content: 'Let me see.' } }] })
  const images = Array.isArray(question) && 'Got ' + question.map((part) => part.image_url?.url.slice(0, 15) ?? part.text)
  const history = text.includes('Let me') ? 'the reasoning' : body.messages.length
  const answer = question === 'count' ? '<b>one</b> of ' + history : images || 'The capital of France is Paris.'
  for (const content of answer.split(/(?= )/)) send({ choices: [{ delta: { content } }] })
  if (question === 'count') return response.on('close', () => console.log('cancelled'))
  send({ choices: [], usage: { prompt_tokens: 12, completion_tokens: 7 } })
  response.end('data: [DONE]\\n\\n')
}).listen(port, host, () => console.log('listening'))
`

/** The command that runs `serverScript` as server.cjs. */
export const serverCommand = `${process.execPath} server.cjs {host} {port} {model}`
