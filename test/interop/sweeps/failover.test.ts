// Real agents with plain processes. Each child appends its name to one file, which shows how often it ran.
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { jsonBytes } from '../../../contract/index.ts'
import { eventually, Lab } from '../../cluster/lab.ts'

it(
  'runs 1,000 sweep trials and 200 pipeline steps exactly once despite repeated leader crashes',
  { timeout: 1_200_000 },
  async () => {
    const lab = await Lab.start()
    onTestFinished(() => lab.stop())
    const file = path.join(lab.folder, 'ran')
    const ran = () => (existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : [])
    const submit = (fields: object) =>
      lab
        .client()
        .call('experiments.create', { body: { name: 'large', resources: 'cpu=0.1, memory=32Mi', ...fields } })
    const steps = Array.from({ length: 200 }, (_, n) => ({
      name: `s${n}`,
      needs: [n - 4, n - 7].filter((one) => one >= 0).map((one) => `s${one}`),
      command: `echo s${n} >>${file}`,
    }))
    const flows = [
      await submit({
        command: `echo t{{n}} >>${file}`,
        sweep: { algorithm: 'grid', parameters: { n: 'int:0:999' }, parallel: 16 },
      }),
      await submit({ steps }),
    ]
    for (const count of [20, 200, 400, 600, 800, 1000]) {
      await eventually(`${count} children have run`, () => ran().length >= count, 300)
      const leader = await lab.leader()
      await leader.kill()
      await leader.start()
    }
    for (const { id, progress } of flows) {
      const ended = await lab.ended(id, 300)
      expect([ended.state, ended.progress?.counts]).toEqual(['Succeeded', { Succeeded: progress?.total }])
      expect(jsonBytes(ended)).toBeLessThan(10_000)
    }
    const order = ran()
    expect([order.length, new Set(order).size]).toEqual([1200, 1200])
    for (const { name, needs } of steps)
      for (const need of needs) expect(order.indexOf(need)).toBeLessThan(order.indexOf(name))
  },
)
