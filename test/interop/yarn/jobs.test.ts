import { randomUUID } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { exec } from '../storage/daemons.ts'
import { needsYarn, type Site, startSite } from './site.ts'

const slow = { timeout: 240_000, interval: 1000 }
const stops: (() => unknown)[] = []

describe('jobs on YARN', { ...needsYarn, timeout: 300_000 }, () => {
  let site: Site
  const log = (name: string) => site.cli('experiment', 'logs', name)
  const logged = (name: string, text: string) =>
    vi.waitFor(async () => expect(await log(name)).toContain(text), slow)

  beforeAll(async () => {
    site = await startSite(stops)
    await site.register('big', '--user', 'ml')
  }, 900_000)
  afterAll(async () => {
    for (const stop of stops) await stop()
  })

  it.concurrent(
    'runs a YARN job with two task roles and uploaded code, and returns their logs and outputs',
    async () => {
      const role = { command: 'sh train.sh', resources: 'cpu=1, memory=128Mi' }
      const spec = { name: 'train', cluster: 'big', roles: { chief: role, worker: { ...role, replicas: 2 } } }
      const script =
        'me=$SUBMARINE_ROLE-$SUBMARINE_INDEX; echo $me in $CONTAINER_ID; echo weights of $me >$SUBMARINE_OUTPUT/$me'
      await writeFile(`${site.project}/train.sh`, script)
      await writeFile(`${site.project}/train.json`, JSON.stringify(spec))
      await site.cli('experiment', 'submit', '-f', 'train.json', '--code', '.', '--wait')
      const { state, tasks } = await site.lab.get('train')
      expect([state, ...tasks.map(({ isolation }) => isolation)]).toEqual([
        'Succeeded',
        'none',
        'none',
        'none',
      ])
      const target = `${site.lab.folder}/train`
      await site.cli('experiment', 'download', 'train', '--to', target)
      const { stdout } = await exec('grep', ['-rh', 'weights', target])
      for (const task of ['chief-0', 'worker-0', 'worker-1']) {
        expect(await log('train')).toContain(`${task} in container_`)
        expect(stdout).toContain(`weights of ${task}`)
      }
    },
  )

  it.concurrent('reports the exit code of a failing YARN job', async () => {
    await expect(site.run('big', 'failing', 'echo step $((3 + 4)) >&2; exit 3')).rejects.toThrow(
      /^Exit code 3:.*step 7/s,
    )
    expect(await site.lab.get('failing')).toMatchObject({ state: 'Failed', tasks: [{ exit_code: 3 }] })
  })

  it.concurrent(
    "stops a YARN job, saves its last output, and keeps its secrets out of YARN's logs",
    async () => {
      const value = randomUUID()
      await site.lab.client().call('secrets.put', { params: { secret: 'key' }, body: { value } })
      const secrets = `${site.lab.folder}/secrets`
      const script = `trap 'echo saved >$SUBMARINE_OUTPUT/last; exit' TERM
      printenv KEY SUBMARINE_TOKEN >${secrets} && echo ready; sleep 600 & wait`
      await site.run('big', 'stopped', script, '--secret', 'KEY=key', '--detach')
      await logged('stopped', 'ready')
      await site.cli('experiment', 'stop', 'stopped')
      await vi.waitFor(
        async () => expect(await site.cli('experiment', 'files', 'stopped')).toContain('last'),
        slow,
      )
      expect(await readFile(secrets, 'utf8')).toContain(value)
      const search = (...pattern: string[]) =>
        exec('grep', ['-rlF', ...pattern, `${site.hadoop.directory}/logs`])
      expect((await search('helper/start.sh')).stdout).toContain('launch_container.sh')
      await expect(search('-f', secrets)).rejects.toMatchObject({ code: 1 })
    },
  )

  it.concurrent('fails a job when YARN does not use the requested container image', async () => {
    await expect(site.run('big', 'image', 'echo step 1', '--image', 'no/such-image:1')).rejects.toThrow(
      'big ignored the image',
    )
    expect(await log('image')).not.toContain('step 1')
  })

  it.concurrent('reports a job that YARN kills for its memory use', async () => {
    const script = `${process.execPath} -e 'const data = Buffer.alloc(6e8, 1); setInterval(() => data, 1000)'`
    await expect(site.run('big', 'large', script)).rejects.toThrow(/out of memory/i)
  })

  it.concurrent('fails a YARN job that requests an unknown queue or unavailable GPUs', async () => {
    await site.register('typo', '--user', 'ml', '--set', 'queue=missing')
    await expect(site.run('typo', 'queue', 'true')).rejects.toThrow('unknown queue: missing')
    await expect(site.run('big', 'gpu', 'true', '--gpu', '1')).rejects.toThrow('yarn.io/gpu')
  })

  it.concurrent(
    'the YARN connection check reports a missing home directory and an unreachable agent',
    async () => {
      await site.register('stranger', '--user', 'stranger')
      await expect(site.cli('cluster', 'compute', 'check', 'stranger')).rejects.toThrow(
        /Permission denied.*home directory/s,
      )
      await site.register('far', '--user', 'ml', '--agent-url', 'https://127.0.0.1:1')
      await expect(site.cli('cluster', 'compute', 'check', 'far')).rejects.toThrow(
        'Cannot reach the agent at',
      )
    },
  )

  it('reports why a YARN container failed to launch', async () => {
    await site.hadoop.hdfs('user/other?op=MKDIRS&permission=777', '-XPUT')
    await site.register('other', '--user', 'other')
    await site.hadoop.hdfs('tmp?op=SETPERMISSION&permission=755', '-XPUT')
    await expect(site.cli('cluster', 'compute', 'check', 'other')).rejects.toThrow(
      /Failed to launch.*Permission denied/s,
    )
  })

  it('cleans up all YARN applications and files except the cached Node.js', async () => {
    const { yarn, hdfs, directory } = site.hadoop
    await expect.poll(() => yarn('apps?states=ACCEPTED,RUNNING'), slow).not.toContain('application_')
    await expect.poll(() => hdfs('user/ml?op=GETCONTENTSUMMARY'), slow).toContain('"fileCount":1,')
    await expect.poll(() => exec('find', [directory, '-name', 'token-*']), slow).toMatchObject({ stdout: '' })
    await expect(exec('pgrep', ['-f', `${directory}/local`])).rejects.toMatchObject({ code: 1 })
  })
})
