import type { Endpoint } from '../kinds/endpoint.ts'

/** The variable that examples read the API key from, unless they are given a key. */
export const apiKeyVariable = 'SUBMARINE_API_KEY'

type Served = Pick<Endpoint, 'id' | 'name' | 'path' | 'protocols'>

/** How a client reaches an endpoint. */
export interface ExampleAccess {
  /** The origin of a gateway, such as https://gpu-1:7461. */
  readonly gateway: string
  /** An API key. Default: the example reads `apiKeyVariable`. */
  readonly key?: string | undefined
  /** The path of the cluster's CA certificate on the client's machine. Ignored for plain HTTP. */
  readonly ca?: string | undefined
  /** The model's input for `/invocations`. Default: a placeholder, which the user must replace. */
  readonly inputs?: unknown
}

/** Returns a typical request for an endpoint's protocols. `path` is relative to the endpoint. Without a body, it is a GET. */
export function exampleRequest(
  { id, protocols }: Served,
  inputs: unknown = [[1, 2, 3, 4]],
): { path: string; body?: object } {
  if (protocols.includes('openai')) {
    const messages = [{ role: 'user', content: 'What is the capital of France?' }]
    return { path: '/v1/chat/completions', body: { model: id, messages, max_tokens: 100 } }
  }
  if (protocols.includes('mlflow')) return { path: '/invocations', body: { inputs } }
  return { path: protocols.includes('oip') ? '/v2' : '/' }
}

/** Returns a curl command for a POSIX shell, on one line. */
export function curlExample(endpoint: Served, access: ExampleAccess): string {
  const { path, body } = exampleRequest(endpoint, access.inputs)
  const ca = caOf(access)
  return [
    `curl ${quote(baseOf(endpoint, access) + path)}`,
    ...(ca ? [`--cacert ${quote(ca)}`] : []),
    `-H "Authorization: Bearer ${access.key ?? `$${apiKeyVariable}`}"`,
    ...(body ? [`-H 'Content-Type: application/json' -d ${quote(JSON.stringify(body))}`] : []),
  ].join(' ')
}

/** Returns a Python program, which uses the `openai` package for a language model and `requests` otherwise. */
export function pythonExample(endpoint: Served, access: ExampleAccess): string {
  const { path, body } = exampleRequest(endpoint, access.inputs)
  const ca = caOf(access)
  const key = access.key ? literal(access.key) : `os.environ[${literal(apiKeyVariable)}]`
  const lines = endpoint.protocols.includes('openai')
    ? [
        ca && 'import ssl',
        'import openai\n',
        'client = openai.OpenAI(',
        `    base_url=${literal(`${access.gateway}/v1`)},`,
        `    api_key=${key},`,
        ca &&
          `    http_client=openai.DefaultHttpxClient(verify=ssl.create_default_context(cafile=${literal(ca)})),`,
        ')',
        'stream = client.chat.completions.create(',
        `    model=${literal(endpoint.id)},`,
        '    messages=[{"role": "user", "content": "What is the capital of France?"}],',
        '    stream=True,',
        ')',
        'for chunk in stream:',
        '    if chunk.choices:',
        '        print(chunk.choices[0].delta.content or "", end="", flush=True)',
      ]
    : [
        'import requests\n',
        `response = requests.${body ? 'post' : 'get'}(`,
        `    ${literal(baseOf(endpoint, access) + path)},`,
        `    headers={"Authorization": "Bearer " + ${key}},`,
        body && `    json=${literal(body)},`,
        ca && `    verify=${literal(ca)},`,
        ')',
        'print(response.text)',
      ]
  return [!access.key && 'import os', ...lines].filter(Boolean).join('\n')
}

/** Returns a Python program that calls an Open Inference Protocol endpoint with `tritonclient`. */
export function tritonExample({ name, path }: Served, access: ExampleAccess): string {
  const ca = caOf(access)
  const tls = `, ssl=True,\n    ssl_context_factory=lambda: ssl.create_default_context(cafile=${literal(ca)})`
  const trusted = access.gateway.startsWith('https:') ? ', ssl=True' : ''
  return `import os, numpy, tritonclient.http as triton${ca ? '\nfrom gevent import ssl' : ''}

client = triton.InferenceServerClient(${literal(access.gateway.replace(/^\w+:\/\//, '') + path)}${ca ? tls : trusted})
headers = {"Authorization": "Bearer " + os.environ[${literal(apiKeyVariable)}]}
# Replace the model's name, and the input's name, type and values, with your own.
data = numpy.array([[1, 2, 3, 4]], numpy.float32)
tensor = triton.InferInput("input", list(data.shape), "FP32").set_data_from_numpy(data)
result = client.infer(${literal(name)}, [tensor], headers=headers)
print(result.as_numpy(result.get_response()["outputs"][0]["name"]))`
}

/** Language models share the gateway's `/v1`. */
const baseOf = ({ path, protocols }: Served, { gateway }: ExampleAccess) =>
  protocols.includes('openai') ? gateway : gateway + path

const caOf = ({ gateway, ca }: ExampleAccess) => (gateway.startsWith('https:') ? ca : undefined)

/** JSON strings, numbers, arrays and objects are also Python literals. */
const literal = (value: unknown) => JSON.stringify(value)

const quote = (word: string) => (/^[\w./:@-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`)
