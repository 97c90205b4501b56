import { mkdtemp, readdir, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import pMap from 'p-map'
import { expect, onTestFinished, test } from 'vitest'
import { Agent, eventually, Lab } from '../../cluster/lab.ts'
import { exec } from '../../isolation/hostile-lab.ts'
import { allOf, needs } from '../../setup/needs.ts'

const jobs = 150

test(
  'spreads second replicas about 1:4 over file systems of 1:4',
  { ...allOf(needs.loopDisks, needs.fullRun), timeout: 900_000 },
  async () => {
    const top = await mkdtemp(path.join(os.tmpdir(), 'placement-'))
    onTestFinished(() => rm(top, { recursive: true, force: true }))
    const lab = await Lab.start({ agents: 1 })
    onTestFinished(() => lab.stop())
    const sizes = ['2G', '8G']
    for (const size of sizes) {
      const disk = path.join(top, size)
      await exec('sh', [
        '-c',
        'mkfs.ext4 -q -m 0 "$0.img" $1 && mkdir "$0" && mount -o loop "$0.img" "$0"',
        disk,
        size,
      ])
      // Without a runtime, these nodes only store replicas.
      const agent = new Agent(`disk-${size.toLowerCase()}`, top, [
        '--no-docker',
        '--store-dir',
        `${disk}/store`,
      ])
      onTestFinished(async () => {
        await agent.kill()
        await exec('umount', ['--lazy', disk])
      })
      await lab.newPorts([agent])
      await lab.join(agent)
    }
    await eventually('all nodes report their free space', async () =>
      (await lab.ready(3)).every(({ usage }) => usage),
    )

    const run = async () => {
      const command = 'head -c 100000 /dev/urandom >model.pt'
      const { id } = await lab.submit({ name: 'job', command, resources: 'cpu=0.25, memory=64Mi' })
      expect((await lab.ended(id, 180)).state).toBe('Succeeded')
    }
    await pMap(Array.from({ length: jobs }), run, { concurrency: 4 })

    const [small = 0, large = 0] = await pMap(sizes, async (size) => {
      const names = await readdir(path.join(top, size, 'store/blobs'), { recursive: true })
      return names.filter((name) => /[0-9a-f]{64}$/.test(name)).length
    })
    console.log(`Replicas on the small and the large disk: ${small} and ${large}`)
    expect(small + large).toBeGreaterThanOrEqual(jobs)
    // The IDs of the jobs are random. These bounds are more than four standard deviations from a fifth.
    expect(small / (small + large)).toBeGreaterThan(0.05)
    expect(small / (small + large)).toBeLessThan(0.35)
  },
)
