import { readFile } from 'node:fs/promises'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { makeAuthority } from '../testing/certificates.ts'
import { runCli, signedInCluster } from '../testing/run-cli.ts'

let lab: Awaited<ReturnType<typeof signedInCluster>>
beforeEach(async () => {
  lab = await signedInCluster()
})
afterEach(() => lab.remove())

const savedCa = async () =>
  (JSON.parse(await readFile(lab.config, 'utf8')) as { contexts: { ca: string }[] }).contexts[0]?.ca
const list = () => runCli(['node', 'list'], { env: lab.env })

it("the CLI saves the cluster's new CA on the next command after a rotation", async () => {
  const first = lab.context.ca
  expect(await list()).toMatchObject({ code: 0 })
  expect(await savedCa()).toBe(first)
  const next = await makeAuthority('test cluster', Date.now() - 30_000)
  lab.cluster.replacement = next
  expect(await list()).toMatchObject({ code: 0, stderr: '' })
  expect((await savedCa())?.trim()).toBe(next.ca.trim())
  // Certificates from the old CA are no longer trusted.
  expect(await list()).toMatchObject({
    code: 6,
    stderr: expect.stringContaining('Cannot reach any agent') as string,
  })
})

it('the CLI ignores a replacement cluster CA that is older or has the wrong fingerprint', async () => {
  const first = lab.context.ca
  lab.cluster.replacement = await makeAuthority('test cluster', Date.now() - 90_000)
  expect(await list()).toMatchObject({ code: 0 })
  const next = await makeAuthority('test cluster', Date.now() - 30_000)
  lab.cluster.replacement = { ca: next.ca, sha256: 'ab'.repeat(32) }
  expect(await list()).toMatchObject({ code: 0 })
  expect(await savedCa()).toBe(first)
})
