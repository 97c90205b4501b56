// One of three nodes is cut off, while its job appends to a file on shared storage.
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { Experiment } from '../../../contract/index.ts'
import { small } from '../serving/cluster.ts'
import { requirements, Site, slow } from './site.ts'

const node = 'gpu-3'
const others = ['gpu-1', 'gpu-2']

describe('a job on a node that is cut off', requirements, () => {
  let site: Site
  beforeAll(async () => {
    site = await Site.start(3)
  }, 300_000)
  afterAll(() => site?.stop())

  /** Starts a job on the node, cuts the node off, and waits until the job is paused. */
  async function pausedJob(name: string) {
    const file = path.join(site.shared, name)
    const write = (word: string) => `echo ${word} $SUBMARINE_ATTEMPT >>${file}`
    const script = `trap '${write('checkpoint')}; exit' TERM; while :; do ${write('step')}; sleep 0.02; done & wait`
    const options = ['--retries', '1', '--grace', '2s', '--no-upload']
    for (const other of others) await site.hosts.cli(['node', 'cordon', other])
    const id = (
      await site.hosts.cli(['run', '-d', ...options, ...small, ...site.mounts, '--', 'sh', '-c', script])
    ).trim()
    /** Returns the lines of the file, without repetitions in a row. */
    const written = async () =>
      (await readFile(file, 'utf8'))
        .trim()
        .split('\n')
        .filter((line, at, all) => line !== all[at - 1])
    const task = async () => (await site.hosts.json<Experiment>('experiment', 'get', id)).tasks[0]
    await expect.poll(task, slow).toMatchObject({ state: 'Running', node_name: node })
    for (const other of others) await site.hosts.cli(['node', 'uncordon', other])
    const reconnect = await site.cutOff(node)
    await expect.poll(() => site.containers(node, id), slow).toEqual(['paused'])
    const stop = () => runCli(['experiment', 'stop', id], { env: site.hosts.env })
    return { id, written, task, reconnect, stop }
  }

  it('is paused, is replaced on another node, and never runs again', async () => {
    const job = await pausedJob('replaced')
    await expect.poll(job.written, slow).toEqual(['step 1', 'step 2'])
    expect(await site.containers(node, job.id)).toEqual(['paused'])
    await job.reconnect()
    await expect.poll(() => site.containers(node, job.id), slow).toEqual([])
    expect(await job.written()).toEqual(['step 1', 'step 2'])
    expect(await job.task()).toMatchObject({ state: 'Running', attempt: 2, retried: 0 })
    await job.stop()
    await site.recovered()
  })

  it('gets its grace period if it is stopped while paused, and its node returns in time', async () => {
    const job = await pausedJob('stopped')
    await job.stop()
    await job.reconnect()
    await expect.poll(job.task, slow).toMatchObject({ state: 'Stopped', attempt: 1 })
    expect(await job.written()).toContain('checkpoint 1')
    await site.recovered()
  })

  it('does not run while Docker restarts, and starts again without using a retry', async () => {
    const job = await pausedJob('restarted')
    await site.hosts.machine(node).engine.restart()
    await job.reconnect()
    await expect.poll(job.written, slow).toEqual(['step 1', 'step 2'])
    expect(await job.task()).toMatchObject({ attempt: 2, retried: 0 })
  })
})
