import { describe, it, onTestFinished } from 'vitest'
import { requirements, Site } from './site.ts'
import { Work } from './work.ts'

describe('two nodes', requirements, () => {
  it.each([
    { role: 'voter', off: 'gpu-1', survivor: 'gpu-2' },
    { role: 'learner', off: 'gpu-2', survivor: 'gpu-1' },
  ])('all work on the other node goes on while the $role is off', async ({ role, off, survivor }) => {
    const site = await Site.start(2)
    onTestFinished(() => site.stop())
    await site.installPrograms()
    const work = await Work.start(site, survivor)

    await site.turnOff(off)
    await site.outlastLeases(() => work.logSecondRun())
    await work.expectRunning()
    await work.saveNotebook()
    await work.crashAgent()
    await work.expectRunning()
    if (role === 'voter') await work.expectUsable(/gpu-1 is unreachable/)

    await site.turnOn(off)
    await site.recovered()
    await work.expectNothingLost()
  })
})
