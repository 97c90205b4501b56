// Runs jobs on the VM's cluster, and checks its address.
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { connect } from 'node:tls'
import { expect } from 'vitest'
import { type Experiment, isFinal, type Node } from '../../../contract/index.ts'
import { image, type Site } from './site.ts'

export const patiently = { timeout: 800_000, interval: 2000 }

export async function submit(site: Site, script: string, ...options: string[]): Promise<string> {
  const small = ['--image', image, '--no-upload', '--cpu', '0.3', '--memory', '32Mi']
  return (await site.succeed('run', '--detach', ...small, ...options, '--', 'sh', '-c', script)).trim()
}

const get = async (site: Site, id: string) =>
  JSON.parse(await site.succeed('experiment', 'get', id, '-o', 'json')) as Experiment
export const logOf = async (site: Site, id: string, attempt: number) => {
  const { stdout, stderr } = await site.submarine('logs', id, '--attempt', String(attempt))
  return stdout + stderr
}
export const untilLogged = (site: Site, id: string, text: string) =>
  expect.poll(() => logOf(site, id, 1), patiently).toContain(text)

export async function ended(site: Site, id: string): Promise<Experiment> {
  await expect
    .poll(async () => (await get(site, id)).tasks.every(({ state }) => isFinal(state)), patiently)
    .toBe(true)
  return get(site, id)
}

/** Points the CLI at the node's new address. With more nodes, it learns that from the others. */
export async function followAddress(site: Site, before: string): Promise<void> {
  const file = site.cli.env['SUBMARINE_CONFIG'] ?? ''
  await writeFile(file, (await readFile(file, 'utf8')).replaceAll(before, site.vm.address))
}

/** Checks the node's address in the cluster, and the certificates of the API and the gateway as a browser does. */
export async function expectCertified(site: Site): Promise<void> {
  const { address: host } = site.vm
  const node = async () => JSON.parse(await site.succeed('node', 'get', 'vm', '-o', 'json')) as Node
  await expect.poll(async () => (await node()).address, patiently).toBe(`${host}:7460`)
  const ca = await site.vm.run('cat /var/lib/submarine/tls/ca.pem')
  const verify = async (port: number) => {
    const socket = connect({ host, port, ca })
    return once(socket, 'secureConnect')
      .then(() => 'valid', String)
      .finally(() => socket.destroy())
  }
  for (const port of [7460, 7461]) await expect.poll(() => verify(port), patiently).toBe('valid')
}
