import { expect, it, onTestFinished } from 'vitest'
import { GpuLab } from '../../agent/api/testing/gpu-lab.ts'
import { serve } from '../../agent/http/testing/served.ts'
import { runCli } from '../../cli/testing/run-cli.ts'

it('prints who held each GPU', async () => {
  const served = await serve({ nodes: 1 })
  onTestFinished(() => served.close())
  const { world } = served
  new GpuLab(world).start('train', 'node-1', [1], { owner: 'admin' })
  world.now += 2 * 3600_000
  const env = { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: world.logIn() }
  const print = async (...args: string[]) =>
    (await runCli(['cluster', 'usage', '--timeline', ...args], { env })).stdout
  expect(await print()).toMatch(/host-1 +1 +\.{44}A{4} +2.00 [^]*\nA admin +2.00\ntotal +2.00\n$/)
  expect(await print('--to', '2026-03-01')).toMatch(/host-1 +1 +\.{16}A{4}\.{28} /)
})
