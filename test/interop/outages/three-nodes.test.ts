import { describe, expect, it, onTestFinished } from 'vitest'
import { requirements, Site, slow } from './site.ts'
import { Work } from './work.ts'

describe('three nodes', requirements, () => {
  it('work with a lease is paused while all nodes are cut off from each other, and then continues', async () => {
    const site = await Site.start(3)
    onTestFinished(() => site.stop())
    const { names } = site.hosts
    await site.installPrograms()
    const all: Work[] = []
    for (const node of names) all.push(await Work.start(site, node))
    const onEach = (step: (work: Work) => Promise<unknown>) => Promise.all(all.map(step))

    // A session is paused after 15 s, so its page must be open already.
    const labs = new Map(await Promise.all(all.map(async (work) => [work, await work.lab()] as const)))
    const reconnect = await site.cutOff(...names)
    await site.outlastLeases(async () => {
      await onEach((work) => work.saveNotebook(labs.get(work)))
      await onEach((work) => work.logSecondRun())
    })
    await onEach((work) => work.crashAgent())
    await onEach(async (work) => {
      expect(await site.containers(work.node, work.job)).toEqual(['paused'])
      await expect
        .poll(async () => (await work.lab()).request('api/status'), slow)
        .toMatchObject({
          status: 503,
          text: expect.stringContaining('is paused') as string,
        })
      expect((await work.attempt('exec', 'job', '--', 'true')).stderr).toContain('is paused')
      expect((await work.attempt('logs', 'job')).stderr).toContain('Paused: this node has had no contact')
      expect(await work.cli('experiment', 'get', 'job')).toContain('Paused, because')
      await work.expectAnswer()
      // The CLI tries all nodes, and each misses the other two.
      await work.expectUsable(/gpu-\d, gpu-\d are unreachable/)
    })

    await reconnect()
    await site.recovered()
    await onEach((work) => work.expectNothingLost())
  })
})
