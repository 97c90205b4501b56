// A task that logs to its own run until a file appears. It repeats each request until its agent acknowledges it.
// Arguments: the file that gets each acknowledged step, and the file that ends the logging.
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import https from 'node:https'
import { setTimeout as delay } from 'node:timers/promises'

const [acknowledged = '', stop = ''] = process.argv.slice(2)
const { SUBMARINE_API: api, SUBMARINE_TOKEN: token, SUBMARINE_CA: caFile = '' } = process.env
const ca = readFileSync(caFile)

async function send(method: string, path: string, body: string, type = 'application/json'): Promise<void> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': type }
  const once = () =>
    new Promise<boolean>((resolve) => {
      const options = { method, headers, ca, signal: AbortSignal.timeout(30_000) }
      https
        .request(`${api}/api/v2/runs/self/${path}`, options, (response) =>
          resolve((response.resume().statusCode ?? 500) < 300),
        )
        .on('error', () => resolve(false))
        .end(body)
    })
  while (!(await once())) await delay(200)
}

for (let step = 0; !existsSync(stop); step++, await delay(100)) {
  const metrics = [{ key: 'loss', step, time: step + 1, value: step / 2 }]
  await send('POST', 'data', JSON.stringify({ metrics }))
  if (step % 10 === 0) await send('POST', 'data', JSON.stringify({ tags: { step: String(step) } }))
  if (step % 100 === 0) await send('PUT', `file?path=${step}`, `step ${step}`, 'application/octet-stream')
  appendFileSync(acknowledged, `${step}\n`)
}
appendFileSync(acknowledged, 'done\n')
setInterval(() => undefined, 60_000)
