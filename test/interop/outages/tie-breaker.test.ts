import { describe, expect, it, onTestFinished } from 'vitest'
import { requirements, Site } from './site.ts'
import { Work } from './work.ts'

describe('two nodes and a tie-breaker', requirements, () => {
  it('all work goes on, and new work starts, while the server that was the leader is off', async () => {
    const site = await Site.start(3, 'gpu-3')
    onTestFinished(() => site.stop())
    await site.installPrograms()
    const work = await Work.start(site, 'gpu-2')

    await site.turnOff('gpu-1')
    await site.outlastLeases(() => work.logSecondRun())
    await work.expectRunning()
    expect(await work.cli('run', '--cpu', '0.2', '--memory', '128Mi', '--', 'echo', 'new')).toBe('new\n')
    await work.saveNotebook()
    // The tie-breaker alone is no majority, so the restarted agent has no leader at first.
    await work.crashAgent()

    await site.turnOn('gpu-1')
    await site.recovered()
    await work.expectNothingLost()
  })
})
