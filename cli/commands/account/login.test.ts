import { createServer } from 'node:http'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { afterEach, expect, it } from 'vitest'
import { runCli, signedInCluster } from '../../testing/run-cli.ts'

const cleanups: (() => unknown)[] = []
afterEach(async () => {
  for (const undo of cleanups.splice(0)) await undo()
})

it('suggests the correct scheme when a login confuses HTTP and HTTPS', async () => {
  const { cluster, remove } = await signedInCluster()
  cleanups.push(remove)
  const secure = new URL(cluster.agents[0]?.origin ?? '').host
  const plain = createServer().listen(0, '127.0.0.1')
  cleanups.push(() => plain.close())
  await once(plain, 'listening')
  const open = `127.0.0.1:${(plain.address() as AddressInfo).port}`
  const stderrOf = async (address: string) => (await runCli(['login', address])).stderr
  expect(await stderrOf(`http://${secure}`)).toContain(
    `hint: That port may serve only HTTPS. Try https://${secure}.`,
  )
  expect(await stderrOf(`https://${open}`)).toContain(
    `hint: That port serves plain HTTP. Try http://${open}.`,
  )
})
