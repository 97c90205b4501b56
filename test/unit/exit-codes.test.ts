import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { runCli } from '../../cli/testing/run-cli.ts'

let served: Served
let env: Record<string, string>
beforeEach(async () => {
  served = await serve()
  env = { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: served.world.logIn() }
  for (const node of ['node-1', 'node-2', 'node-3'])
    served.world.log.liveness.set(node, { liveness: 'ready', silent_ms: 0, usage: null })
})
afterEach(() => served.close())
const cli = (line: string) => runCli(line.split(' '), { env })

it('`node drain --power-off` fails while the node still has tasks', async () => {
  served.world.answerPings()
  const { id } = JSON.parse((await cli('run --no-upload -d -o json -- true')).stdout) as { id: string }
  served.world.run(id, 'node-2')
  const early = await cli('node drain host-2 --power-off --deadline 2h')
  expect([early.code, early.stderr]).toEqual([1, expect.stringContaining('still has 1 task')])
  served.world.finish(`${id}-worker-0`)
  expect((await cli('node drain host-2 --power-off')).code).toBe(0)
})

it('`node drain --power-off` fails while the node is the only voter', async () => {
  const { cluster } = served.world
  const before = cluster.status()
  const status = vi.spyOn(cluster, 'status').mockReturnValue({ ...before, voters: [1], learners: [2, 3] })
  const early = await cli('node drain host-1 --power-off')
  expect([early.code, early.stderr]).toEqual([1, expect.stringContaining('not handed over its vote')])
  status.mockReturnValue({ ...before, voters: [2], learners: [1, 3] })
  expect((await cli('node drain host-1 --power-off')).code).toBe(0)
})

it("the CLI exits with 141 (SIGPIPE) if its stdout is closed while it streams a job's log", async () => {
  const args = [path.join(import.meta.dirname, '../../cli/index.ts'), 'run', '--no-upload', '--', 'false']
  const child = spawn(process.execPath, args, { env })
  child.stdout.destroy()
  child.stderr.destroy()
  expect(await once(child, 'exit')).toEqual([141, null])
})
