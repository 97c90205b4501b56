import { execFileSync } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { needs } from '../setup/needs.ts'
import { eventually, Lab } from './lab.ts'

const mebi = 1024 ** 2

describe('low disk space', needs.root, () => {
  it('rejects new jobs while disk space is low, and accepts them again once space is freed', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'submarine-disk-'))
    // The threshold is 1 GiB. Two agents and their reserves leave more than that free, until the filler is
    // written.
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1500m', 'tmpfs', directory])
    let lab: Lab | undefined
    try {
      const testLab = (lab = await Lab.start({ agents: 2, folder: join(directory, 'lab') }))
      const script = { name: 'before', command: 'echo kept', resources: 'cpu=0.5, memory=64Mi' }
      const { id } = await testLab.submit(script)
      await testLab.ended(id)
      const filler = join(directory, 'filler')
      await writeFile(filler, Buffer.alloc(420 * mebi))
      await eventually('the nodes report low disk space', async () => {
        const { items } = await testLab.client().call('nodes.list', {})
        return items.every((node) => node.usage?.disk_low)
      })
      const refused = testLab.submit({ ...script, name: 'refused' })
      await expect(refused).rejects.toMatchObject({ code: 'disk_low', status: 507 })
      await expect(testLab.client().raw('blobs.create', {}, Buffer.from('code'))).rejects.toMatchObject({
        code: 'disk_low',
      })
      expect(await testLab.logOf(id)).toEqual(['kept'])
      await rm(filler)
      await eventually('jobs are accepted again', async () =>
        testLab.submit({ ...script, name: 'after' }).catch(() => false),
      )
    } finally {
      await lab?.stop()
      execFileSync('umount', ['-l', directory])
      await rm(directory, { recursive: true, force: true, maxRetries: 10 })
    }
  })
})
