// Fills a cluster with stored data, and checks that all of it can still be read.
import { hash, randomBytes } from 'node:crypto'
import { glob, readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { layerOf, savedArchive } from '../../agent/api/testing/image-archives.ts'
import type { Client } from '../../contract/index.ts'
import { emptyNotebook } from '../../contract/kinds/notebook.ts'
import { type Agent, endTasksIn, eventually, type Lab, patientClient } from './lab.ts'

/** The data that `seedData` stored through one agent. Every file has the random `text` in it. */
export interface Seeded {
  readonly name: string
  readonly text: string
  readonly experiment: string
  readonly run: string
  /** The number of lines of an output that is too large for a pack. */
  readonly largeLines?: number
}

const notebookOf = (text: string, version: number) => emptyNotebook.replace('Python 3', `${text} ${version}`)

/** Stores a log, outputs, a model, a notebook with two versions, a run and an image through each running agent. */
export const seedData = (lab: Lab): Promise<Seeded[]> =>
  Promise.all(lab.agents.filter(({ running }) => running).map((agent) => seedThrough(lab, agent)))

async function seedThrough(lab: Lab, agent: Agent): Promise<Seeded> {
  const client = patientClient([agent], () => lab.token)
  const name = `of-${agent.name}`
  const text = randomBytes(16).toString('hex')
  const largeLines = 30_000
  const { id: experiment } = await lab.submit({
    name,
    command: `echo log ${text}; cd $SUBMARINE_OUTPUT; printf 'weights ${text}' > model.pt; printf 'score ${text}' > score; seq -f 'large ${text} %g' ${largeLines} > large`,
    resources: 'cpu=1, memory=64Mi',
    constraints: [{ attribute: 'node', operator: '=', values: [agent.name] }],
  })
  expect((await lab.ended(experiment)).state).toBe('Succeeded')
  await lab
    .client()
    .call('models.register', { params: { model: name }, body: { from: { experiment, path: 'model.pt' } } })
  for (const version of [1, 2]) {
    const file = notebookOf(text, version)
    await client.raw('blobs.create', {}, new Blob([file]))
    await client.call('notebooks.put', {
      params: { notebook: name },
      body: { content: hash('sha256', file) },
    })
  }
  const { id: run } = await client.call('runs.create', { body: { project: name, name } })
  const metrics = Array.from({ length: 100 }, (_, step) => ({
    key: 'loss',
    step,
    value: step,
    time: step + 1,
  }))
  await client.call('runs.log', { params: { run }, body: { metrics } })
  await client.raw('runs.upload', { params: { run }, query: { path: 'plot' } }, new Blob([`plot ${text}`]))
  const image = savedArchive([{ names: [`${name}:1`], layers: [layerOf(text)] }])
  await client.raw('images.import', {}, new Blob([new Uint8Array(image)]))
  return { name, text, experiment, run, largeLines }
}

/** Reads everything back and compares it. Images, which have no download, are checked by their replica count. */
export async function verifyData(client: Client, seeded: readonly Seeded[]): Promise<void> {
  const expectText = async (response: Promise<Response>, text: string) =>
    expect(await (await response).text()).toBe(text)
  for (const { name, text, experiment, run, largeLines } of seeded) {
    const log = await Array.fromAsync(client.events('experiments.logs', { params: { experiment } }))
    expect(log.map(({ data }) => data.text)).toContain(`log ${text}`)
    await expectText(
      client.raw('experiments.artifact', { params: { experiment, task: 'worker-0', path: 'score' } }),
      `score ${text}`,
    )
    await expectText(
      client.raw('models.download', { params: { model: name, version: '1' }, query: { path: 'model.pt' } }),
      `weights ${text}`,
    )
    if (largeLines) {
      const large = await client.raw('experiments.artifact', {
        params: { experiment, task: 'worker-0', path: 'large' },
      })
      const lines = Array.from({ length: largeLines }, (_, at) => `large ${text} ${at + 1}\n`)
      expect(hash('sha256', await large.text())).toBe(hash('sha256', lines.join('')))
    }
    for (const version of [1, 2])
      await expectText(
        client.raw('notebooks.content', { params: { notebook: `${name}@${version}` } }),
        notebookOf(text, version),
      )
    await expectText(
      client.raw('runs.download', { params: { run }, query: { path: 'plot' } }),
      `plot ${text}`,
    )
    const points = (await (await client.raw('runs.export', { params: { run } })).text()).trim().split('\n')
    expect(points.slice(1).map((line) => Number(line.split(',')[3]))).toEqual([...Array(100).keys()])
    expect((await client.call('images.get', { params: { image: `${name}:1` } })).copies).toBeGreaterThan(0)
  }
}

/** Kills an agent and deletes its disk. */
export async function destroy(agent: Agent): Promise<void> {
  await agent.kill()
  await endTasksIn(agent.data)
  await rm(agent.data, { recursive: true, force: true, maxRetries: 10 })
}

export const fullyReplicated = (lab: Lab): Promise<void> =>
  eventually(
    'all data is fully replicated',
    async () => (await lab.client().call('cluster.replication', {})).state === 'replicated',
    120,
  )

/** Returns the concatenated blobs and streams on an agent's disk, whatever the cluster has recorded about them. */
export async function storedBytes({ data }: Agent): Promise<Buffer> {
  const files = await Array.fromAsync(glob(join(data, '{blobs,streams}/*/*')))
  // A temporary file can disappear meanwhile.
  return Buffer.concat(await Promise.all(files.map((file) => readFile(file).catch(() => Buffer.alloc(0)))))
}

/** Returns the paths of the stored files with this ending, on all running agents. */
export async function replicaFiles(lab: Lab, store: 'blobs' | 'streams', ending: string): Promise<string[]> {
  const files: string[] = []
  for (const { data } of lab.agents.filter(({ running }) => running))
    for (const file of await readdir(join(data, store), { recursive: true }))
      if (file.endsWith(ending)) files.push(join(data, store, file))
  return files
}
