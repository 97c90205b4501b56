import { readFile } from 'node:fs/promises'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { runCli, signedInCluster } from '../testing/run-cli.ts'

let lab: Awaited<ReturnType<typeof signedInCluster>>
beforeEach(async () => {
  lab = await signedInCluster(3)
})
afterEach(() => lab.remove())

const savedAddresses = async () =>
  (JSON.parse(await readFile(lab.config, 'utf8')) as { contexts: { addresses: string[] }[] }).contexts[0]
    ?.addresses
const list = () => runCli(['node', 'list'], { env: lab.env })

it('the CLI forgets the addresses of removed agents, except the first address it saved', async () => {
  const [first = '', , third = ''] = lab.context.addresses
  expect(await list()).toMatchObject({ code: 0 })
  expect(await savedAddresses()).toEqual(lab.context.addresses)
  for (const gone of lab.cluster.agents.splice(0, 2)) gone.kill()
  for (let times = 0; times < 2; times++) {
    expect(await list()).toMatchObject({ code: 0, stderr: '' })
    expect(await savedAddresses()).toEqual([third, first])
  }
})
