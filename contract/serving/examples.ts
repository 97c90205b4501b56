import type { Endpoint } from '../kinds/endpoint.ts'
import { hasParameters, inputsOf, jsonBody, sampleFile, sampleInput, taskOf } from './requests.ts'
import { type ModelTask, modelTasks } from './tasks.ts'

/** The variable that examples read the API key from, unless they are given a key. */
export const apiKeyVariable = 'SUBMARINE_API_KEY'

type Served = Pick<Endpoint, 'id' | 'name' | 'path' | 'protocols' | 'model_task'>

/** How a client reaches an endpoint. */
export interface ExampleAccess {
  /** The origin of a gateway, such as https://gpu-1:7461. */
  readonly gateway: string
  /** An API key. Default: the example reads `apiKeyVariable`. */
  readonly key?: string | undefined
  /** The path of the cluster's CA certificate on the client's machine. Ignored for plain HTTP. */
  readonly ca?: string | undefined
  /** The path of a file with that CA and the public ones, for programs that also call other servers. */
  readonly bundle?: string | undefined
  /** The model's input for `/invocations`. Default: a placeholder, which the user must replace. */
  readonly inputs?: unknown
}

/** Stands for the content of a file in an example body. */
const fileContent = 'BASE64'

/** Returns a typical JSON request for an endpoint. `path` is relative to the endpoint. Without a body, it is a GET. */
export function exampleRequest(
  endpoint: Served,
  inputs: unknown = [[1, 2, 3, 4]],
): { path: string; body?: object } {
  const { id, protocols } = endpoint
  const task = taskOf(endpoint)
  if (task) {
    const body = jsonBody(task, id, { text: fileContent, ...sampleInput(task) })
    return { path: modelTasks[task].path, body: task === 'chat' ? { ...body, max_tokens: 100 } : body }
  }
  if (protocols.includes('mlflow')) return { path: '/invocations', body: { inputs } }
  return { path: protocols.includes('oip') ? '/v2' : '/' }
}

/** The option of `submarine endpoint call` for each input. */
export const inputOptions = { text: '--prompt', file: '--file', documents: '--document', labels: '--label' }

/** Returns a `submarine endpoint call` command, if the endpoint's task is known. */
export function callExample(endpoint: Served): string | undefined {
  const task = taskOf(endpoint)
  if (!task) return undefined
  const sample = { ...sampleInput(task), file: sampleFile(task) }
  const options = inputsOf(task).flatMap((name) =>
    [sample[name] ?? []].flat().map((value) => `${inputOptions[name]} ${quote(value)}`),
  )
  return `submarine endpoint call ${endpoint.id} ${options.join(' ')}`
}

/** Returns a curl command for a POSIX shell, on one line. */
export function curlExample(endpoint: Served, access: ExampleAccess): string {
  const { path, body } = exampleRequest(endpoint, access.inputs)
  const ca = caOf(access)
  const task = taskOf(endpoint)
  const curl = [
    `curl ${quote(baseOf(endpoint, access) + path)}`,
    ...(ca ? [`--cacert ${quote(ca)}`] : []),
    `-H "Authorization: Bearer ${access.key ?? `$${apiKeyVariable}`}"`,
  ].join(' ')
  const file = task && sampleFile(task)
  const asJson = "-H 'Content-Type: application/json' -d"
  if (!task || !file) return body ? `${curl} ${asJson} ${quote(JSON.stringify(body))}` : curl
  if (task === 'transcription') return `${curl} -F model=${endpoint.id} -F file=@${file}`
  if (!hasParameters(task))
    return `${curl} -H 'Content-Type: application/octet-stream' --data-binary @${file}`
  // An image is too large for an argument of curl, but printf is part of the shell.
  return `printf ${quote(JSON.stringify(body).replace(fileContent, '%s'))} "$(base64 <${file})" | ${curl} ${asJson} @-`
}

/** Returns a Python program, which uses the `openai` package if that has the call, and `requests` otherwise. */
export function pythonExample(endpoint: Served, access: ExampleAccess): string {
  const { path, body } = exampleRequest(endpoint, access.inputs)
  const ca = caOf(access)
  const task = taskOf(endpoint)
  const key = access.key ? literal(access.key) : `os.environ[${literal(apiKeyVariable)}]`
  const call = task && openAiCall(task, literal(endpoint.id))
  const file = task && sampleFile(task)
  const json = body && literal(body).replaceAll('":true', '":True')
  const lines = call
    ? [
        ca && 'import ssl',
        'import openai\n',
        'client = openai.OpenAI(',
        `    base_url=${literal(`${access.gateway}/v1`)},`,
        `    api_key=${key},`,
        ca &&
          `    http_client=openai.DefaultHttpxClient(verify=ssl.create_default_context(cafile=${literal(ca)})),`,
        ')',
        call,
      ]
    : [
        file && 'import base64',
        'import requests\n',
        file && `content = base64.b64encode(open(${literal(file)}, "rb").read()).decode()`,
        `response = requests.${body ? 'post' : 'get'}(`,
        `    ${literal(baseOf(endpoint, access) + path)},`,
        `    headers={"Authorization": "Bearer " + ${key}},`,
        json && `    json=${json.replace(literal(fileContent), 'content')},`,
        ca && `    verify=${literal(ca)},`,
        ')',
        'print(response.text)',
      ]
  return [!access.key && 'import os', ...lines].filter(Boolean).join('\n')
}

/** `model` is a Python literal. */
function openAiCall(task: ModelTask, model: string): string | undefined {
  const text = literal(sampleInput(task).text)
  const calls: Partial<Record<ModelTask, string>> = {
    chat: `stream = client.chat.completions.create(
    model=${model},
    messages=[{"role": "user", "content": ${text}}],
    stream=True,
)
for chunk in stream:
    if chunk.choices:
        print(chunk.choices[0].delta.content or "", end="", flush=True)`,
    completion: `result = client.completions.create(model=${model}, prompt=${text}, max_tokens=100)
print(result.choices[0].text)`,
    embedding: `result = client.embeddings.create(model=${model}, input=[${text}])
print(result.data[0].embedding)`,
    transcription: `with open(${literal(sampleFile(task))}, "rb") as file:
    print(client.audio.transcriptions.create(model=${model}, file=file).text)`,
  }
  return calls[task]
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

/** Servers of OpenAI's API share the gateway's `/v1`. */
const baseOf = ({ path, protocols }: Served, { gateway }: ExampleAccess) =>
  protocols.includes('openai') ? gateway : gateway + path

const caOf = ({ gateway, ca }: ExampleAccess) => (gateway.startsWith('https:') ? ca : undefined)

/** JSON strings, numbers, arrays and objects are also Python literals. */
const literal = (value: unknown) => JSON.stringify(value)

const quote = (word: string) => (/^[\w./:@-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`)
