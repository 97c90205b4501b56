import { describe, expect, it, onTestFinished } from 'vitest'
import { requirements, Site } from './site.ts'
import { Work } from './work.ts'

describe('one node', requirements, () => {
  it('all work goes on while the only agent is down for longer than every lease', async () => {
    const site = await Site.start(1)
    onTestFinished(() => site.stop())
    await site.installPrograms()
    const work = await Work.start(site, 'gpu-1')

    await site.hosts.killAgent('gpu-1')
    await site.outlastLeases()
    expect(await site.containers('gpu-1', work.job)).toEqual(['running'])
    site.hosts.restartAgent('gpu-1')

    await work.logSecondRun()
    await work.saveNotebook()
    await work.expectNothingLost()
    expect((await work.attempt('logs', 'job')).stderr).not.toContain('Paused')
  })
})
