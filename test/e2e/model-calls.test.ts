// The console, the CLI and the Python SDK call models by their task. The server is a stand-in with the form of real responses.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { Browser } from 'playwright'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import type { ModelTask } from '../../contract/serving/tasks.ts'
import { eventually, Lab } from '../cluster/lab.ts'
import { PythonScript } from '../cluster/python.ts'
import { allOf, needs } from '../setup/needs.ts'
import { axe, tooWide } from './accessible.ts'
import { launch, Visit } from './browser.ts'

/** Each answer says what the request contained. */
const server = `
require('node:http').createServer(async (request, response) => {
  const body = await require('node:stream/consumers').buffer(request)
  const send = (json, status = 200) => response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(json))
  if (request.method === 'GET') return send({})
  if (request.url.includes('transcriptions')) {
    const form = await new Response(body, { headers: { 'content-type': request.headers['content-type'] } }).formData()
    return send({ text: form.get('file').size + ' bytes of speech' })
  }
  const { input, documents, inputs, parameters, params = parameters, messages } = JSON.parse(body)
  if (messages) {
    const content = messages[0].content[0].image_url?.url ?? null
    return send({ choices: [{ message: { content, reasoning: 'Hmm.' }, finish_reason: content ? 'stop' : 'length' }] })
  }
  if (input === 'long') return send({ error: { message: 'The input has too many tokens.' } }, 400)
  if (input) return send({ data: [input].flat().map((text, index) => ({ index, embedding: [text.length, 0.5] })) })
  if (documents) return send({ results: documents.map((text, index) => ({ index, relevance_score: text.length })) })
  const size = Buffer.from(inputs, 'base64').length
  send({ predictions: params.candidate_labels.map((label) => ({ label: label + ' of ' + size + ' bytes', score: 0.5 })) })
}).listen(process.argv[2], process.argv[1])
`
const tasks: Record<string, ModelTask> = {
  embedder: 'embedding',
  ranker: 'reranking',
  whisper: 'transcription',
  clip: 'zero-shot-image-classification',
}
const pixel =
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=='
/** Both are larger than a JSON body of the API may be. */
const files = {
  'a.png': Buffer.concat([Buffer.from(pixel, 'base64')], 2_000_000),
  'a.wav': Buffer.alloc(25_000_000),
}

describe('calling a model by its task', allOf(needs.chromium, needs.python), () => {
  let lab: Lab
  let browser: Browser
  let visit: Visit
  let at: { cwd: string; env: Record<string, string> }

  beforeAll(async () => {
    ;[lab, browser] = await Promise.all([Lab.start({ agents: 1, memory: 2 * 1024 ** 3 }), launch()])
    const url = lab.agents[0]?.url ?? ''
    visit = await Visit.open(browser, url, { token: lab.token, viewport: { width: 1024, height: 768 } })
    at = { cwd: lab.folder, env: { HOME: lab.folder, SUBMARINE_API: url, SUBMARINE_TOKEN: lab.token } }
    for (const [name, content] of Object.entries(files)) await writeFile(path.join(lab.folder, name), content)
    for (const [endpoint, task] of Object.entries(tasks)) {
      const command = [process.execPath, '-e', server, '{host}', '{port}']
      const protocol = endpoint === 'clip' ? 'mlflow' : 'openai'
      const body = { command, task, protocol, resources: 'cpu=0.1, memory=256Mi' } as const
      await lab.client().call('endpoints.put', { params: { endpoint }, body })
    }
    await eventually('the endpoints are ready', async () =>
      (await lab.client().call('endpoints.list', {})).items.every(({ state }) => state === 'ready'),
    )
  })
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
  })
  afterEach(() => expect(visit.faults).toEqual([]))

  const field = (label: string) => visit.page.getByLabel(label, { exact: true })
  const open = (name: string) => visit.goto(`/endpoints?endpoint=admin/${name}&tab=try`)
  async function send(result: string | RegExp) {
    await visit.page.getByRole('button', { name: 'Send' }).click()
    await visit.page.getByText(result).filter({ visible: true }).first().waitFor()
    expect([...(await axe(visit.page, visit.page.url())), ...(await tooWide(visit.page))]).toEqual([])
  }

  it("shows a vector, a ranking and a server's error in the console", async () => {
    await open('embedder')
    await field('Text').fill('four')
    await send('[4.0000, 0.5000]')
    expect(await visit.page.getByRole('tab', { name: 'Chat' }).count()).toBe(0)
    await field('Text').fill('long')
    await send('The input has too many tokens.')
    await open('ranker')
    await field('Documents').fill('a\n\nbest\n')
    await send('4.0000')
    expect(await visit.page.getByRole('tabpanel').getByRole('listitem').allInnerTexts()).toEqual([
      expect.stringMatching(/^best\s+4/),
      expect.stringMatching(/^a\s+1/),
    ])
  })

  it('previews an image, and uploads it and an audio file in the console', async () => {
    await open('clip')
    await field('Image file').setInputFiles(path.join(lab.folder, 'a.png'))
    await visit.page.getByRole('img', { name: 'a.png' }).waitFor()
    await send('dog of 2000000 bytes')
    await open('whisper')
    await field('Audio file').setInputFiles(path.join(lab.folder, 'a.wav'))
    await send('25000000 bytes of speech')
  })

  it('prints readable results in the CLI, and an example if the options do not fit', async () => {
    const call = async (line: string) => {
      const { stdout, stderr } = await runCli(['endpoint', 'call', ...line.split(' ')], at)
      return stdout + stderr
    }
    expect(await call('embedder --prompt five!')).toBe('[5,0.5]\n')
    expect(await call('ranker --prompt q --document a --document best')).toMatch(/4.0000 +best\n1.0000 +a/)
    expect(await call('whisper --file a.wav')).toBe('25000000 bytes of speech\n')
    expect(await call('clip --file a.png --label cat')).toContain('cat of 2000000 bytes')
    expect(await call('clip --prompt cat')).toContain('admin/clip --file image.jpg --label cat --label dog')
  })

  it("lets the Python SDK call them with a user's token and in a task", async () => {
    const script = `endpoints = submarine.Client().endpoints
 assert endpoints.embed("embedder", ["a", "bc"]) == [[1, 0.5], [2, 0.5]]
 assert endpoints.rerank("ranker", "q", ["a", "best"])[0] == {"index": 1, "score": 4, "text": "best"}
 assert endpoints.transcribe("whisper", b"12345") == "5 bytes of speech"
 assert endpoints.predict("clip", b"123", candidate_labels=["cat"])[0]["label"] == "cat of 3 bytes"
 assert endpoints.chat("embedder", "Look", images=[b"123"]) == "data:image/jpeg;base64,MTIz"
 try: raise AssertionError(endpoints.chat("embedder", "Think"))
 except submarine.SubmarineError as error: assert error.code == "token_limit"
 try: endpoints.embed("nothing", "a")
 except submarine.SubmarineError as error: print(error.code, error.status)`
    expect((await new PythonScript(script, at).succeeded()).stdout).toBe('model_not_found 404\n')
    const command = ['python3', '-c', `import submarine\nif True:\n ${script}`]
    const { id } = await lab.submit({
      name: 'job',
      command,
      call_endpoints: true,
      resources: 'cpu=0.1, memory=256Mi',
    })
    await lab.ended(id)
    expect(await lab.logOf(id)).toContain('model_not_found 404')
  })
})
