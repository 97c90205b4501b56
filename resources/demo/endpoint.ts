import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '../../contract/index.ts'
import { curlExample, exampleRequest } from '../../contract/serving/examples.ts'

/** The bill length, bill depth, flipper length and body mass of an Adelie and a Gentoo penguin. */
const inputs = [
  [39.1, 18.7, 181, 3750],
  [50, 15.2, 218, 5700],
]

/** Waits for the endpoint and calls it. Returns its predictions, and a curl command for the same request. */
export async function callModel(
  client: Client,
  signal: AbortSignal,
): Promise<{ curl: string; predictions: string[] }> {
  const params = { endpoint: 'penguins' }
  let endpoint = await client.call('endpoints.get', { params })
  while (endpoint.state !== 'ready') {
    if (endpoint.state === 'failed') throw new Error(`The model's server failed. ${endpoint.reason?.message}`)
    await sleep(100, undefined, { signal })
    endpoint = await client.call('endpoints.get', { params })
  }
  const { url: gateway } = await client.call('gateway.get', {})
  const { token: key } = await client.call('tokens.create', {
    body: { name: 'demo', scopes: ['endpoint:call'] },
  })
  const request = exampleRequest(endpoint, inputs)
  const response = await fetch(gateway + endpoint.path + request.path, {
    method: 'POST',
    headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json' },
    body: JSON.stringify(request.body),
    signal,
  })
  if (!response.ok) throw new Error(`The endpoint returned ${response.status}: ${await response.text()}`)
  const { predictions } = (await response.json()) as { predictions: string[] }
  return { curl: curlExample(endpoint, { gateway, key, inputs }), predictions }
}
