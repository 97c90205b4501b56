// A job fails, resumes its wandb run, and ends while the leader is dead.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Node } from '../../../contract/index.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { versions, wandbBin } from './programs.ts'
import { expectValues, Site } from './site.ts'

const bins = versions.map((version) => (needs.engine.skip ? '' : (wandbBin(version) ?? '')))
let site: Site

async function letContinue(host: string): Promise<void> {
  const { docker } = site.hosts.machine(host).engine
  for (const { Id } of await docker.listContainers({ filters: { label: ['submarine.task'] } })) {
    const execution = await docker.getContainer(Id).exec({ Cmd: ['touch', '/tmp/continue'] })
    await execution.start({ Detach: true })
  }
}

describe(
  'wandb during failures',
  { ...allOf(needs.engine, outside(bins.every(Boolean), 'PyPI')), timeout: 600_000 },
  () => {
    beforeAll(async () => void (site = await Site.start(3, bins)), 400_000)
    afterAll(() => site?.hosts.stop())

    it("keeps every value across a retry and a leader kill, on the leader's node and on another", async () => {
      const { hosts } = site
      const { leader: id } = await hosts.json<{ leader: string }>('cluster', 'status')
      const { items } = await hosts.json<{ items: Node[] }>('node', 'list')
      const leader = items.find((node) => node.id === id)?.name ?? ''
      const follower = hosts.names.find((name) => name !== leader) ?? ''
      const jobs = [follower, leader].flatMap((node) =>
        bins.map((bin, at) => ({ node, bin, name: `${node}-${at}` })),
      )
      for (const { node, bin, name } of jobs)
        await site.job(
          name,
          `${bin}/python resume.py ${name}`,
          '--constraint',
          `node = ${node}`,
          '--retries',
          '1',
          '--detach',
        )
      for (const { name } of jobs) await site.untilLogged(name, 'waiting for the test')

      await hosts.killAgent(leader)
      await Promise.all([leader, follower].map(letContinue))
      for (const { node, name } of jobs) {
        if (node === leader && hosts.machine(leader).agent?.signalCode) hosts.restartAgent(leader)
        await site.cli('logs', '--follow', name)
      }
      for (const { name } of jobs) {
        const run = await site.runOf(name)
        expect(run.status).toBe('FINISHED')
        await expectValues(site, run, 300)
      }
    })
  },
)
