import { afterAll, beforeAll, expect, it } from 'vitest'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { runCli } from '../../cli/testing/run-cli.ts'

let served: Served
let env: Record<string, string>
beforeAll(async () => {
  served = await serve()
  env = { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: served.world.logIn() }
})
afterAll(() => served.close())
const runtime = (line: string, input = '') =>
  runCli(['endpoint', 'runtime', ...line.split(' ')], { env, input })

it('the CLI copies, edits, resets and deletes model serving runtimes', async () => {
  const copied = await runtime('set mine --file - --image mine:1', (await runtime('get vllm')).stdout)
  expect(copied.stdout).toMatch(/mine +added +transformers +openai +mine:1/)
  await runtime('set vllm --image vllm:1')
  expect((await runtime('list')).stdout).toMatch(/vllm +edited .* vllm:1\n[^]*\nmine /)
  expect((await runtime('delete vllm mine')).stdout).toBe('Reset runtime vllm.\nDeleted runtime mine.\n')
  expect((await runtime('get mine')).stderr).toContain('Runtime mine not found.')
  expect((await runtime('set mine --file -', 'health_path: up')).stderr).toMatch(
    /health_path +expected a path/,
  )
})
