import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { signedInCluster } from '../../cli/testing/run-cli.ts'
import { startInTerminal } from '../docker/terminal.ts'

const entry = fileURLToPath(new URL('../../cli/index.ts', import.meta.url))
const ctrlC = '\u0003'

let at: Awaited<ReturnType<typeof signedInCluster>>
beforeEach(async () => {
  at = await signedInCluster()
})
afterEach(() => at.remove())

const wasStopped = () => at.cluster.agents[0]?.requests.some(({ id }) => id === 'experiments.stop')
async function interruptRun() {
  const argv = [process.execPath, entry, 'run', '--no-upload', '--', 'sleep', '9']
  const screen = await startInTerminal(at.folder, argv, {
    PATH: process.env['PATH'],
    NO_COLOR: '1',
    ...at.env,
  })
  await screen.sees('exp-1: Running')
  screen.type(ctrlC)
  await screen.sees('Stop exp-1 (s), or detach and leave it running (d)?')
  return screen
}

it('`run` asks what to do on the first Ctrl-C, and detaches from the job on the second', async () => {
  const screen = await interruptRun()
  screen.type(ctrlC)
  expect(await screen.ended).toBe(130)
  expect(screen.shown()).toContain(`Console: ${at.context.addresses[0]}/experiments/exp-1`)
  expect(screen.shown()).toContain('To stop it: submarine stop exp-1')
  expect(wasStopped()).toBe(false)
})

it('`run` stops the experiment when the user answers "s" after Ctrl-C', async () => {
  const screen = await interruptRun()
  screen.type('s\r')
  await screen.sees('Stopping exp-1.')
  expect(wasStopped()).toBe(true)
  screen.type(ctrlC)
  expect(await screen.ended).toBe(130)
})
