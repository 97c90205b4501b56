// Each measurement gets a new cluster, so that it finds no data and no background work of the one before.
import { execFile } from 'node:child_process'
import { mkdir, rm, stat } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { seconds } from '../files.ts'
import { type Goals, type Row, row } from '../report.ts'
import { Site } from './site.ts'

const exec = promisify(execFile)
const GiB = 1024 ** 3

export const largeFilesGoals: Goals = {
  'gpu handover': { leastRatio: 0.3 },
  'start with': { leastRatio: 0.5 },
  'exit to two copies': { leastRatio: 0.6 },
  'fetch an input': { leastRatio: 0.6 },
  upload: { leastRatio: 0.6 },
  download: { leastRatio: 0.6 },
  'small files': { leastRatio: 0.6 },
  'agent memory growth': { most: 300 },
}

/** Seconds, by the name of the row. */
type Sample = Record<string, [ours: number, peer: number]>
type Measure = (site: Site, size: number) => Promise<Sample>

const writeCheckpoint = (bytes: number) => `head -c ${bytes} /dev/urandom > model && sync model`
const readCheckpoint = (bytes: number) => `test $(stat -Lc %s /in/model) = ${bytes}`

/**
 * Runs `first` and then `next` on a node, each with all of its CPUs. Returns the gap between them in seconds.
 * If `next` has an input, `first` runs until that has been prefetched.
 */
async function handOver(site: Site, node: string, first: string, next = 'true', ...options: string[]) {
  const all = ['--cpu', '2', '--gpu', node === 'gpu-1' ? '1' : '0']
  const hasInput = options.includes('--input')
  const wait = hasInput ? 'until test -e /tmp/go; do sleep 1; done && ' : ''
  const id = await site.submit(node, `${wait}sleep 5 && ${first}`, ...all)
  await site.running(id)
  const waiting = await site.submit(node, next, ...all, ...options)
  if (hasInput) {
    await site.prefetched(waiting)
    await site.cli('exec', id, '--', 'sh', '-c', ': > /tmp/go')
  }
  const before = await site.finished(id)
  const after = await site.finished(waiting)
  if (after.submitted > before.exit) throw new Error('The second job never waited. Is this machine busy?')
  return { id, before, gap: after.firstLine - before.exit }
}

async function startTime(site: Site, node: string, script = 'true', ...options: string[]): Promise<number> {
  const { submitted, firstLine } = await site.finished(await site.submit(node, script, ...options))
  return firstLine - submitted
}

/** Stops the agents, and returns the time of an rsync to a new directory. It runs on the host `client`, or else outside. */
async function rsyncTime(site: Site, source: string, server: string, client?: string): Promise<number> {
  // The agents would verify their new files meanwhile, and slow rsync down.
  for (const name of site.hosts.names) await site.hosts.killAgent(name)
  const rsync = await site.startRsync(server)
  const options = { fsync: true, ...(client && { client: site.hosts.machine(client).host }) }
  const time = await seconds(() => rsync.copy(`host:${source}/`, site.at('copy'), options))
  await rm(site.at('copy'), { recursive: true })
  return time
}

async function writeLocally(site: Site, script: string): Promise<string> {
  await mkdir(site.at('local'))
  await exec('sh', ['-c', script], { cwd: site.at('local') })
  return site.at('local')
}

const checkpoint: Measure = async (site, bytes) => {
  const empty = { handover: await handOver(site, 'gpu-1', 'true'), start: await startTime(site, 'gpu-1') }
  const { id, before, gap } = await handOver(site, 'gpu-1', writeCheckpoint(bytes))
  const other = await site.emptiestNode()
  const read = (node: string) => startTime(site, node, readCheckpoint(bytes), '--input', `${id}:/in`)
  const local = await read('gpu-1')
  const fetched = await read(other)
  const saved = site.at('download')
  const download = await seconds(() => site.cli('experiment', 'download', id, '--to', saved))
  if ((await stat(path.join(saved, 'model'))).size !== bytes) throw new Error('The download is incomplete.')
  const betweenHosts = await rsyncTime(site, saved, 'gpu-1', other)
  return {
    'gpu handover': [gap, empty.handover.gap],
    'start with a local input': [local, empty.start],
    'exit to two copies': [before.succeeded - before.exit, betweenHosts],
    'fetch an input': [fetched, betweenHosts],
    download: [download, await rsyncTime(site, saved, 'gpu-2')],
  }
}

const prefetch: Measure = async (site, bytes) => {
  const id = await site.submit('gpu-1', writeCheckpoint(bytes))
  await site.finished(id)
  const node = await site.emptiestNode()
  const empty = await handOver(site, node, 'true')
  const { gap } = await handOver(site, node, 'true', readCheckpoint(bytes), '--input', `${id}:/in`)
  return { 'start with a prefetched input': [gap, empty.gap] }
}

/** An upload ends with two copies, so rsync sends to two hosts at once. */
const upload: Measure = async (site, bytes) => {
  const local = await writeLocally(site, writeCheckpoint(bytes))
  const servers = [await site.startRsync('gpu-1'), await site.startRsync('gpu-2')]
  const peer = await seconds(() =>
    Promise.all(
      servers.map((rsync, at) => rsync.copy(local, `host:${site.at(`copy-${at}`)}`, { fsync: true })),
    ),
  )
  return { upload: [await seconds(() => site.cli('dataset', 'set', 'large', '--upload', local)), peer] }
}

/** The files have 2,000 random bytes, and a directory has 1,000 of them. */
const smallFiles: Measure = async (site, count) => {
  const script = `python3 -c 'import os
for n in range(${count}):
    os.makedirs(str(n // 1000), exist_ok=True)
    with open(f"{n // 1000}/{n}", "wb") as file: file.write(os.urandom(2000))
os.sync()'`
  const { exit, succeeded } = await site.finished(await site.submit('gpu-1', script))
  const peer = await rsyncTime(site, await writeLocally(site, script), 'gpu-1', 'gpu-2')
  return { [`${count.toLocaleString('en')} small files`]: [succeeded - exit, peer] }
}

const transfers = [checkpoint, prefetch, upload]
const plans = {
  full: [
    { name: '4 GiB', size: 4 * GiB, suffix: '', measures: transfers },
    { name: '1 GiB', size: GiB, suffix: ' (1 GiB)', measures: transfers },
    { name: 'small files', size: 200_000, suffix: '', measures: [smallFiles] },
  ],
  quick: [
    { name: '1 GiB', size: GiB, suffix: ' (1 GiB)', measures: transfers },
    { name: 'small files', size: 20_000, suffix: '', measures: [smallFiles] },
  ],
}

/** Rows without a size are for 4 GiB. The peer of a start is the same start without the file, and otherwise rsync. */
export async function compareLargeFiles({
  quick,
  rounds,
  only = '',
}: {
  quick: boolean
  rounds: number
  only?: string | undefined
}): Promise<Row[]> {
  const chosen = plans[quick ? 'quick' : 'full'].filter(({ name }) => name.includes(only))
  if (!chosen.length) throw new Error(`No measurement matches --only "${only}". See --help.`)
  const packager = path.join(import.meta.dirname, '../../test/setup/packaged-agent.ts')
  const entry = path.resolve((await exec(process.execPath, [packager])).stdout.trim())
  const samples: { name: string; ours: number; peer: number }[] = []
  let growth = 0
  for (let round = 0; round < (quick ? 1 : rounds); round++)
    for (const { size, suffix, measures } of chosen)
      for (const measure of measures) {
        await using site = await Site.start(entry)
        // The first job on a node is slower than all later ones.
        for (const node of site.hosts.names) await startTime(site, node)
        for (const [name, [ours, peer]] of Object.entries(await measure(site, size))) {
          console.error(`${name}${suffix}: ${ours.toFixed(1)} s, peer ${peer.toFixed(1)} s`)
          samples.push({ name: name + suffix, ours, peer })
        }
        growth = Math.max(growth, site.growth)
      }
  const rows = [...Map.groupBy(samples, ({ name }) => name)].map(([name, all]) => {
    const ours = all.map((one) => one.ours)
    const peer = all.map((one) => one.peer)
    return row(name, 's', ours, peer, true)
  })
  return [...rows, row('agent memory growth', 'MiB', [growth], [])]
}
