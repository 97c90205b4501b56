import { execFile } from 'node:child_process'
import { hash, randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import type { ExperimentInput } from '../../contract/index.ts'
import { type Agent, eventually, Lab } from './lab.ts'
import { fullyReplicated, replicaFiles } from './stored-data.ts'

/** The size of each file. It is far more than the state and the agents' logs grow. */
const fileBytes = 8 * 1024 ** 2
const inFiles = (bytes: number | null | undefined) => Math.round((bytes ?? NaN) / fileBytes)

/** Returns the bytes in a directory of all agents. `du` fails if a file vanishes, and still prints the total. */
async function du({ agents }: Lab, directory = ''): Promise<number> {
  const { stdout } = await promisify(execFile)('du', [
    '-sck',
    ...agents.map(({ data }) => join(data, directory)),
  ]).catch((error: { stdout: string }) => error)
  return 1024 * Number(/(\d+)\t.*\n$/.exec(stdout)?.[1])
}

async function runOn(lab: Lab, { name }: Agent, input: ExperimentInput): Promise<string> {
  const { id } = await lab.submit({
    resources: 'cpu=0.1, memory=128Mi',
    constraints: [{ attribute: 'node', operator: '=', values: [name] }],
    ...input,
  })
  expect(await lab.ended(id)).toMatchObject({ state: 'Succeeded' })
  return id
}

async function digestOfKept(lab: Lab): Promise<string> {
  const file = await lab
    .client()
    .raw('models.download', { params: { model: 'kept', version: '1' }, query: { path: 'kept.pt' } })
  return hash('sha256', Buffer.from(await file.arrayBuffer()))
}

it('frees the announced space on all nodes after the trash is emptied, also on one that was down', async () => {
  const lab = await Lab.start({ agents: 3 })
  onTestFinished(() => lab.stop())
  const leader = await lab.leader()
  const [trainer, reader] = lab.agents.filter((agent) => agent !== leader) as [Agent, Agent]
  const client = lab.client()
  const cli = async (...args: string[]) => {
    const env = {
      HOME: lab.folder,
      SUBMARINE_ADDRESS: leader.url,
      SUBMARINE_TOKEN: lab.token,
      SUBMARINE_PATIENCE_SECONDS: '60',
    }
    expect(await runCli(args, { env, cwd: lab.folder })).toMatchObject({ code: 0 })
  }
  const empty = await du(lab)
  await mkdir(join(lab.folder, 'samples'))
  await writeFile(join(lab.folder, 'samples/all'), randomBytes(fileBytes))
  const command = `echo training; cd $SUBMARINE_OUTPUT; for f in a b kept; do head -c ${fileBytes} /dev/urandom > $f.pt; done`
  const [train] = await Promise.all([
    runOn(lab, trainer, { name: 'train', command }),
    cli('dataset', 'set', 'samples', '--upload', 'samples'),
  ])
  for (const model of ['a', 'kept']) await cli('model', 'register', model, '--from', `train/${model}.pt`)
  await runOn(lab, reader, {
    name: 'evaluate',
    command: 'true',
    models: ['a:model'],
    datasets: ['samples:data'],
  })
  await fullyReplicated(lab)
  await eventually('the directories of the tasks are gone', async () => !inFiles(await du(lab, 'tasks')))
  await client.call('deletions.create', {
    body: {
      targets: [
        { kind: 'experiment', ref: train },
        { kind: 'model', ref: 'a' },
        { kind: 'dataset', ref: 'samples' },
      ],
    },
  })
  // Four files have two replicas each. The reader has cached two of them, which a plan does not count.
  expect(inFiles((await du(lab)) - empty)).toBeGreaterThanOrEqual(8 + 2)
  const targets = [{ kind: 'trash' as const, ref: 'user:admin' }]
  const patience = { timeout: 120_000, interval: 250 }
  const announced = async () => {
    const { freed } = await client.call('deletions.create', { body: { targets, dry_run: true } })
    return { quota: inFiles(freed.quota[0]?.bytes), disk: inFiles(freed.disk) }
  }
  await expect.poll(announced, patience).toEqual({ quota: 3, disk: 6 })
  const kept = await digestOfKept(lab)

  await trainer.kill()
  await client.call('deletions.create', { body: { targets } })
  await trainer.start()
  // After a slow restart, the remaining file has a third replica.
  const leftovers = async () =>
    inFiles((await du(lab)) - empty) - (await replicaFiles(lab, 'blobs', kept)).length
  await expect.poll(leftovers, patience).toBe(0)
  await expect.poll(() => replicaFiles(lab, 'streams', `${train}-worker-0/1.log.jsonl`), patience).toEqual([])
  const usage = await client.call('storage.get', { params: { user: 'admin' } })
  expect([inFiles(usage.used), usage.trash]).toEqual([1, 0])
  expect(await digestOfKept(lab)).toBe(kept)
}, 240_000)
