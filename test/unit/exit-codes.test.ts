import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { system } from '../../agent/state/commands.ts'
import { followCli, runCli } from '../../cli/testing/run-cli.ts'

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

async function startJob(name: string): Promise<string> {
  const id = (await cli(`run --no-upload -d --name ${name} -- true`)).stdout.trim()
  served.world.run(id)
  return id
}

function endJob(id: string, exit_code: number): void {
  const { attempt, node } = served.world.log.state.tasks.get(`${id}-worker-0`)!
  const state = exit_code ? 'Failed' : 'Succeeded'
  served.world.log.propose(
    { type: 'task.report', task: `${id}-worker-0`, attempt, node: node!, state, exit_code },
    system,
  )
}

it('`wait` waits for all jobs, and exits with the code of the first that failed', async () => {
  const good = await startJob('good')
  const bad = await startJob('bad')
  const last = await startJob('last')
  endJob(good, 0)
  endJob(bad, 7)
  expect(await cli('wait good')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('Succeeded') as string,
  })
  const waiting = followCli(['wait', 'good', 'bad', 'last'], { env })
  await expect.poll(() => waiting.said()).toContain(`${bad}: Failed`)
  // The name now means another job.
  await startJob('last')
  endJob(last, 9)
  const { code, stdout } = await waiting.ended
  expect([code, stdout.match(/^\S+ \w+/gm)]).toEqual([
    7,
    [`${good}: Succeeded`, `${bad}: Failed`, `${last}: Failed`],
  ])
})

it('`wait` exits with 124 after its timeout, with 3 for an unknown name, and with 1 for a stopped job', async () => {
  const id = (await cli('run --no-upload -d -- true')).stdout.trim()
  expect((await cli(`wait ${id} --timeout 1s`)).code).toBe(124)
  expect((await cli(`wait ${id} typo`)).code).toBe(3)
  await cli(`stop ${id}`)
  expect((await cli(`wait ${id}`)).code).toBe(1)
})

it('`wait` waits for a sweep, which has no tasks of its own', async () => {
  const started = await cli('sweep --no-upload -d --param lr=choice:1,2 -- echo {{lr}}')
  const id = started.stdout.trim()
  expect((await cli(`wait ${id} --timeout 1s`)).code, started.stderr).toBe(124)
})

it('`logs -f` says that a job has failed, and names `wait`', async () => {
  const id = await startJob('bad')
  endJob(id, 7)
  const { code, stderr } = await cli('logs -f bad')
  expect([code, stderr]).toEqual([0, expect.stringMatching(`Failed.*\n.*submarine wait ${id}`)])
})
