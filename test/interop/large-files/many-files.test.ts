import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type Experiment, isFinal } from '../../../contract/index.ts'
import { longestWait, maxWaitMs } from '../../cluster/waits.ts'
import { allOf, needs } from '../../setup/needs.ts'
import { Hosts } from '../training/hosts.ts'

const fileCount = 1_500_000
const timeout = 180_000 + 2 * fileCount

/** Like ImageNet, but two thirds of the files are in one directory. */
const layout = `
import os
def files(root):
    for n in range(${fileCount}):
        group = f"n{1440764 + n // 3900:08}"
        name = f"val/ILSVRC2012_val_{n:08}" if n % 3 else f"train/{group}/{group}_{n}"
        yield f"{root}/ILSVRC/Data/CLS-LOC/{name}.JPEG", name.encode() * 4
`
const write = `${layout}
for path, content in files("/output"):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        file.write(content)
`
const read = `${layout}
print("intact", sum(open(path, "rb").read() == content for path, content in files("/in")))
`

describe(
  'many small files on three hosts',
  { ...allOf(needs.engine, needs.fullRun), timeout: 2 * timeout },
  () => {
    let hosts: Hosts
    beforeAll(async () => void (hosts = await Hosts.start(3)), 300_000)
    afterAll(() => hosts?.stop(), timeout)

    /** `VmHWM` is the peak of `VmRSS`. */
    function memoryMiB(node: string, field: 'VmRSS' | 'VmHWM'): number {
      const status = readFileSync(`/proc/${hosts.machine(node).agent?.pid}/status`, 'utf8')
      return parseInt(status.split(`${field}:`)[1] ?? '') / 1024
    }

    async function run(node: string, program: string, ...options: string[]): Promise<Experiment> {
      const common = ['--detach', '--no-upload', '--memory', '1Gi', '--constraint', `node = ${node}`]
      const id = (await hosts.cli(['run', ...common, ...options, '--', 'python3', '-c', program])).trim()
      const get = () => hosts.json<Experiment>('experiment', 'get', id)
      await expect.poll(async () => isFinal((await get()).state), { timeout, interval: 500 }).toBe(true)
      return get()
    }

    it(`saves ${fileCount} files and reads them on another node, in bounded memory`, async () => {
      const before = hosts.names.map((node) => ({ node, resident: memoryMiB(node, 'VmRSS') }))
      const waitedMs = await longestWait([() => hosts.cli(['ps'])], async () => {
        const writer = await run('gpu-1', write)
        expect(writer).toMatchObject({
          state: 'Succeeded',
          tasks: [{ artifacts: { files: fileCount, copies: 2 } }],
        })
        const reader = await run('gpu-2', read, '--input', `${writer.id}:/in`)
        expect(await hosts.cli(['logs', reader.id])).toContain(`intact ${fileCount}\n`)
      })
      const growth = before.map(({ node, resident }) => Math.round(memoryMiB(node, 'VmHWM') - resident))
      console.log(`The agents grew by ${growth.join(', ')} MiB.`)
      expect(Math.max(...growth)).toBeLessThan(300)
      expect(waitedMs).toBeLessThan(maxWaitMs)
    })
  },
)
