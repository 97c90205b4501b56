// A lab's semester on two servers and a tie-breaker, with the commands of the guides. The tests are steps of one story.
// The jobs print the SHA-256 of every file that they save, and the cluster must return those files after each mishap.
//
// SUBMARINE_TEST_MODEL selects a smaller base model: hf://ORG/REPO, or an absolute path.
import { realpathSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest'
import { findNode } from '../../../cli/pinned-node.js'
import type { Artifact } from '../../../contract/index.ts'
import { password } from '../../cluster/lab.ts'
import { cliEntry } from '../../setup/cli-entry.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { near, presetPython } from '../models/libraries.ts'
import { exec } from '../serving/cluster.ts'
import { buildPythonImage, pythonImage } from '../serving/programs.ts'
import { digestsIn, digestsOf, Ledger, printDigests } from './ledger.ts'
import { joinOthers, logIn, type Site, startSite, untilHealthy } from './site.ts'
import { slow, type User } from './user.ts'

const smallerModel = process.env['SUBMARINE_TEST_MODEL']
/** Its 82 million parameters and their two moments in Adam make a checkpoint of 983 MB. */
const baseModel = smallerModel ?? 'hf://distilbert/distilgpt2'
const machine = allOf(needs.engine, needs.loopDisks, needs.python)
const python = (machine.skip ? undefined : await presetPython()) ?? ''
const requirements = allOf(machine, outside(!!python, 'conda-forge, PyPI and the Hugging Face Hub'))

/** The image has no PyTorch of its own, which spares each server and the backup a copy. */
const packages = path.resolve(python, '../..')
const image = `--image ${pythonImage} --mount '${realpathSync(packages)}:${packages}'`
/** A trainer takes all CPUs of a server. */
const trainer = `${image} --cpu 2 --memory 5Gi --grace 10m --model admin/base --dataset ana/reviews:/data`
const on = (node: string) => `--constraint 'node = ${node}'`
const weights = 'out/final/model.safetensors'

const cleanup = new AsyncDisposableStack()
let site: Site
/** Ana's job. */
let thesis: Ledger
/** The same training without interruptions. */
let control: Ledger
/** Ben's job. */
let paper: Ledger

async function train(user: User, name: string, options: string, args: string): Promise<Ledger> {
  const run = `run --detach --name ${name} --project ${name} ${trainer} ${options}`
  return new Ledger(await user.cli(`${run} -- python -u train.py ${args}`), `${user.name}/${name}`)
}

async function storedBytes(user: User, { job }: Ledger, prefix: string): Promise<number> {
  const files = await user.list<Artifact>(`experiment files ${job}`)
  return files.filter((file) => file.path.startsWith(prefix)).reduce((sum, { bytes }) => sum + bytes, 0)
}

/** Expects Ben to get the answers and the files of Ana's final model. */
async function expectServed(): Promise<void> {
  const { inputs, predictions } = thesis.answers
  const answer = await site.ben.cli(`endpoint call ana/sentiment --data '${JSON.stringify({ inputs })}'`)
  expect(JSON.parse(answer)).toEqual({ predictions: near(predictions) })
  const files = await digestsOf(async (cwd) => {
    await site.ben.cli(`model download ana/sentiment@champion --to '${cwd}/model.tar'`)
    await exec('sh', ['-c', 'mkdir -p out/final && tar -xf model.tar -C out/final'], { cwd })
  })
  expect(files).toEqual(thesis.files('out/final'))
}

describe('a semester on two servers and a tie-breaker', { ...requirements, timeout: 2_400_000 }, () => {
  let hasFailed = false
  beforeAll(async () => void (site = await startSite(cleanup)), slow.timeout)
  afterAll(() => cleanup.disposeAsync(), slow.timeout)
  beforeEach(({ skip }) => skip(hasFailed, 'an earlier step failed'))
  afterEach(({ task }) => void (hasFailed ||= task.result?.state === 'fail'))

  it('creates the cluster, and a team of two members', async () => {
    const { admin, ana, ben, gpu1 } = site
    gpu1.startAgent('--create')
    await logIn(site, admin)
    await joinOthers(site)
    await admin.cli('team set lab')
    for (const member of [ana, ben]) {
      await admin.cli(`user create ${member.name} --password-stdin`, password)
      await admin.cli(`team add lab ${member.name}`)
      await logIn(site, member)
    }
    const mounts = [{ path: realpathSync(packages), for: ['team:lab'] }]
    await admin.cli('admin policy set -', JSON.stringify({ mounts }))
  })

  it('imports an image, a base model and a dataset', async () => {
    const { admin, ana, at, gpu1 } = site
    const { docker } = gpu1.engine ?? expect.unreachable()
    await buildPythonImage(docker, path.dirname(python))
    await writeFile(at('python.tar'), await docker.getImage(pythonImage).get())
    await admin.cli(`image import ${at('python.tar')} --name ${pythonImage}`)
    await admin.cli(`model register base --from '${baseModel}'`)
    await admin.cli('model share base --with team:lab')
    await ana.cli('dataset set reviews --upload ../reviews')
    await ana.cli('dataset share reviews --with team:lab')
  })

  it('starts a job of each member', async () => {
    const { ana, ben } = site
    const args = '--seed 1 --sigterm-at 1 --exit-on /tmp/done'
    paper = await train(ben, 'paper', `--timeout 1m ${on('gpu-1')}`, args)
    await expect.poll(() => ben.job(paper.job), slow).toMatchObject({ tasks: [{ node_name: 'gpu-1' }] })
    // A job cannot be preempted in its first ten minutes, so Ben's mishaps come first.
    thesis = await train(
      ana,
      'thesis',
      '--priority low --retries 1',
      '--seed 2 --sigterm-at 1 --crash-after 2',
    )
    const { tasks } = await ana.printed(thesis.job, 'waiting for SIGTERM')
    expect(tasks).toMatchObject([{ node_name: 'gpu-2' }])
  })

  it('saves a checkpoint at the time limit, and continues from it', async () => {
    const { ben } = site
    expect((await ben.ended(paper.job)).reason).toMatchObject({ code: 'timeout' })
    await paper.record(ben, 1)
    await paper.verify(ben)
    expect(await storedBytes(ben, paper, 'out/checkpoint-1/')).toBeGreaterThan(smallerModel ? 0 : 980e6)

    await ben.cli('experiment retry paper --timeout 2d --detach')
    await ben.printed(paper.job, 'waiting for /tmp/done')
    await paper.record(ben, 2)
    expect(paper.losses.map(([step]) => step)).toEqual([1, 2, 3])
  })

  it('retains the results of a job that ends on a full disk', async () => {
    const { admin, ben, gpu1 } = site
    const filler = `${gpu1.raid}/videos.tar`
    await gpu1.run('fallocate', '--length', String((await gpu1.freeBytes()) - 100e6), filler)
    await expect
      .poll(() => admin.json('cluster status'), slow)
      .toMatchObject({
        warnings: expect.arrayContaining([expect.stringContaining('gpu-1 is low on disk space')]),
      })
    await ben.cli('exec paper -- touch /tmp/done')
    expect((await ben.ended(paper.job)).reason).toMatchObject({ code: 'output_not_kept' })
    await paper.record(ben, 2)
    await paper.verify(ben)
  })

  it('saves those results and starts new work when the disk is cleaned up', async () => {
    const { admin, ana, ben, gpu1 } = site
    control = await train(ana, 'control', on('gpu-1'), '--seed 2 --no-checkpoints')
    await expect.poll(() => ana.cli('experiment why control'), slow).toContain('low on disk space')

    await gpu1.run('rm', `${gpu1.raid}/videos.tar`)
    await expect
      .poll(async () => JSON.stringify(await admin.json('cluster status')), slow)
      .not.toContain('low on disk space')
    await ben.cli('experiment save paper')
    await ben.succeeded(paper.job)
    await untilHealthy(site)
    await ana.succeeded(control.job)
    await control.record(ana, 1)
  })

  it('restores files and a job that were deleted by mistake, and frees the space of the right file', async () => {
    const { ben, servers } = site
    await ben.cli("experiment delete paper --path '**/*.safetensors'")
    expect(await storedBytes(ben, paper, weights)).toBe(0)
    const [mistake] = await ben.list<{ id: string }>('trash list')

    // The garbage collector runs while the weights are in the trash.
    const obsolete = 'out/checkpoint-1/optimizer.pt'
    const digest = paper.files()[obsolete] ?? ''
    const size = `${await storedBytes(ben, paper, obsolete)}c`
    const copies = () =>
      Promise.all(
        servers.slice(0, 2).map(async (server) => {
          const found = await server.run(
            'find',
            server.raid,
            '-ignore_readdir_race',
            '-size',
            size,
            '-name',
            `*${digest.slice(8)}`,
          )
          return !!found
        }),
      )
    expect(await copies()).toEqual([true, true])
    await ben.cli(`experiment delete paper --path ${obsolete} --permanent`)
    paper.recordDeletion(obsolete)
    await expect.poll(copies, slow).toEqual([false, false])
    await ben.cli(`trash restore ${mistake?.id}`)

    await ben.cli('experiment delete paper')
    await expect(ben.job(paper.job)).rejects.toThrow(/not found|trash/)
    await ben.cli('trash restore paper')
    await paper.verify(ben)
  })

  it('preempts a job, which saves a checkpoint and continues on the other server', async () => {
    const { ana, ben } = site
    const urgent = await ben.cli(
      `run --detach --name deadline --priority high --cpu 2 ${on('gpu-2')} ${image} --input paper/out:out
        -- sh -c '${printDigests}; echo evaluated; sleep 3600'`,
    )
    await ben.printed(urgent, 'evaluated')
    expect(digestsIn(await ben.cli('logs deadline'))).toEqual(paper.files())
    const { tasks } = await ana.printed(thesis.job, 'waiting for the crash')
    expect(tasks).toMatchObject([{ node_name: 'gpu-1', past: [{ reason: { code: 'preempted' } }] }])
    await ben.cli('stop deadline')
    await thesis.record(ana, 1)
    await thesis.record(ana, 2)
  })

  it('returns all complete checkpoints while a server is without power', async () => {
    const { ana, ben, gpu1 } = site
    // Listing the files starts a sync.
    await vi.waitFor(async () => {
      expect(await storedBytes(ana, thesis, 'out/checkpoint-2/')).toBeGreaterThan(0)
      expect((await ana.job(thesis.job)).tasks).toMatchObject([{ artifacts: { copies: 2 } }])
    }, slow)
    await gpu1.cutPower()
    await paper.verify(ben)
    const download = (to: string) => ana.cli(`experiment download thesis out --to '${to}'`)
    expect(await digestsOf(download)).toEqual(thesis.files())
    expect(await ben.cli(`run ${image} -- echo started`)).toBe('started')
  })

  it('finishes the job after the reboot, with the same weights as without interruptions', async () => {
    const { ana, gpu1 } = site
    await gpu1.boot()
    gpu1.startAgent()
    const { tasks } = await ana.succeeded(thesis.job)
    expect(tasks[0]?.past?.map(({ reason }) => reason?.code)).toEqual(['preempted', 'host_restarted'])
    await thesis.record(ana, 3)
    expect(thesis.losses).toEqual(control.losses)
    expect(thesis.files()[weights]).toBe(control.files()[weights])
    await untilHealthy(site)
    await thesis.verify(ana)
  })

  it('serves the result to the team', async () => {
    const { ana } = site
    await ana.cli('model register sentiment --from thesis/out/final --alias champion')
    await ana.cli('model share sentiment --with team:lab')
    await ana.cli(`serve sentiment@champion ${image} --cpu 1`)
    await ana.cli('endpoint share sentiment --with team:lab')
    await expectServed()
  })

  it('hands over the work of a member who leaves, and keeps serving', async () => {
    const { admin, ana, ben } = site
    await expect(ben.job(thesis.job)).rejects.toThrow('not found')
    await admin.cli('user delete ana --hand-over-to user:ben --yes')
    await expect(ana.cli('ps')).rejects.toThrow('submarine login')
    await expectServed()
    await thesis.verify(ben)
  })

  it('restores the cluster from its backup after all disks are lost', async () => {
    const { admin, at, gpu1, servers } = site
    await writeFile(at('passphrase'), crypto.randomUUID(), { mode: 0o600 })
    const backup = [at('backup'), '--passphrase-file', at('passphrase')]
    await admin.cli(`cluster backup ${backup.join(' ')} --full`)
    await admin.cli(`cluster backup verify ${backup.join(' ')}`)
    for (const server of servers) await server.destroy()

    for (const server of servers) await server.install()
    await gpu1.run(findNode(), cliEntry, 'cluster', 'restore', ...backup, ...gpu1.nodeOptions)
    await rm(at('backup'), { recursive: true })
    gpu1.startAgent()
    await joinOthers(site)
  })

  it('has every file, log and loss of the ledger, and serves the same answers', async () => {
    const { ben } = site
    for (const ledger of [paper, thesis, control]) await ledger.verify(ben)
    await expect.poll(() => ben.json('endpoint get ana/sentiment'), slow).toMatchObject({ state: 'ready' })
    await expectServed()
  })

  it("reproduces the former member's result from her last checkpoint", async () => {
    const { ben } = site
    const sequel = await train(ben, 'sequel', `--resume ${thesis.job}`, '--seed 2')
    await ben.succeeded(sequel.job)
    await sequel.record(ben, 1)
    expect(sequel.losses).toEqual(thesis.losses.slice(-1))
    expect(sequel.files()[weights]).toBe(thesis.files()[weights])
  })
})
