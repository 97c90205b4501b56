import { chmod, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { Map as Rows } from 'immutable'
import pino from 'pino'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { isFinal, ProblemError } from '../../../../contract/index.ts'
import { reasonView } from '../../../../contract/messages/cluster.ts'
import type { ResourceRow } from '../../../state/state.ts'
import { DoubleBlobs, DoubleSpace, DoubleStreams } from '../../testing/store.ts'
import { DoubleCluster } from '../../testing/cluster.ts'
import { DoubleRuntime } from '../../testing/runtime.ts'
import { workloadRow } from '../../testing/rows.ts'
import { NodeReconciler } from '../../reconcile.ts'
import { AttemptFolders } from '../../attempt/folders.ts'

const keytab = Buffer.from([5, 2, 104, 117, 110, 116, 101, 114, 50])
let root: string
let cluster: DoubleCluster
let runtime: DoubleRuntime
let reconciler: NodeReconciler | undefined
let allowed: boolean
const pathBefore = process.env['PATH']

beforeEach(async () => {
  root = await mkdtemp(path.join(os.tmpdir(), 'ticket-'))
  // The programs run as another user.
  await chmod(root, 0o755)
  await program(
    'kinit',
    `echo >>${root}/asked; cat ${root}/says >&2 2>/dev/null && exit 1; head -c 16 /dev/urandom >ticket`,
  )
  await setTicketLifetime('10 hours')
  await writeFile(path.join(root, 'asked'), '')
  await chmod(path.join(root, 'asked'), 0o666)
  process.env['PATH'] = `${root}:${pathBefore}`
  cluster = new DoubleCluster(experiment())
  const kerberos = Rows([
    ['self', { resource_version: 1, realms: [{ realm: 'LAB.EXAMPLE', kdcs: ['kdc'], domains: [] }] }],
  ])
  const secret = {
    id: 'ana/hdfs',
    spec: { principal: 'ana@LAB.EXAMPLE' },
    refs: [],
    past: [],
  } as unknown as ResourceRow
  cluster.change({ state: { kerberos, resources: Rows([['secret:ana/hdfs', secret]]) } })
  runtime = new DoubleRuntime()
  allowed = true
})
afterEach(async () => {
  await reconciler?.stop()
  process.env['PATH'] = pathBefore
  await rm(path.dirname(directories().secrets), { recursive: true, force: true })
  await rm(root, { recursive: true })
})

function experiment() {
  const row = workloadRow()
  return { ...row, spec: { ...row.spec, secrets: [{ name: 'hdfs', ticket: true as const }] } }
}

/** Writes a script that replaces a Kerberos program of the host. */
async function program(name: string, script: string): Promise<void> {
  await writeFile(path.join(root, name), `#!/bin/sh\n${script}\n`)
  await chmod(path.join(root, name), 0o755)
}
const setTicketLifetime = (time: string) =>
  program(
    'klist',
    `form='+%m/%d/%y %H:%M:%S'; echo "$(date -u "$form")  $(date -u -d '${time}' "$form")  krbtgt/LAB.EXAMPLE@LAB.EXAMPLE"`,
  )
const failKinitWith = (text: string) => writeFile(path.join(root, 'says'), `kinit: ${text}\n`)
const kinitCalls = async () => (await readFile(path.join(root, 'asked'))).length
const directories = () => new AttemptFolders(path.join(root, 'data')).of('exp-1-worker-0', 1)
const ticket = () => readFile(path.join(directories().secrets, 'krb5cc'), 'hex')

async function agent(): Promise<void> {
  reconciler = new NodeReconciler({
    cluster,
    blobs: new DoubleBlobs(),
    streams: new DoubleStreams(),
    space: new DoubleSpace(),
    runtimes: [runtime],
    dataDir: path.join(root, 'data'),
    api: { url: (name) => `http://agent.example/${name}` },
    nodeId: 'node-1',
    log: pino({ level: process.env['LOG_LEVEL'] ?? 'silent' }),
    periodMs: 20,
    timing: { grace: 3000, retry: 5, startPatience: 3000, copyPatience: 50, keepPatience: 50 },
    secretFor: async () => {
      if (!allowed) throw new ProblemError('forbidden', 'the secret ana/hdfs: ana may not use it')
      return keytab.toString('base64')
    },
  })
  await reconciler.start()
}

const isRunning = () => cluster.untilTask(({ state }) => state === 'Running')
const isFinished = () => cluster.untilTask(({ state }) => isFinal(state))
const hasReason = (code: string | undefined) => cluster.untilTask(({ reason }) => reason?.code === code)
/** Polls until the ticket changes. The test timeout ends the wait if it never does. */
async function isRenewed(before: string): Promise<void> {
  while ((await ticket()) === before) await new Promise((resolve) => setTimeout(resolve, 5))
}

describe('tasks with a Kerberos ticket', { skip: process.platform !== 'linux' }, () => {
  it('gives a task its Kerberos ticket but not the keytab', async () => {
    await agent()
    await isRunning()
    const { secrets, kinit } = directories()
    expect(runtime.started[0]?.secrets).toEqual({ env: {}, folder: secrets, ticket: true })
    expect((await readdir(secrets)).toSorted()).toEqual(['krb5.conf', 'krb5cc'])
    expect(await readFile(path.join(secrets, 'krb5.conf'), 'utf8')).toContain('kdc = kdc\n')
    await expect(stat(kinit)).rejects.toMatchObject({ code: 'ENOENT' })
    runtime.get().end()
    await isFinished()
    while (await stat(secrets).catch(() => undefined)) await new Promise((resolve) => setTimeout(resolve, 5))
  })

  it('retries an unreachable Kerberos server, then fails the task with kerberos_unreachable', async () => {
    await failKinitWith("Cannot contact any KDC for realm 'LAB.EXAMPLE' while getting initial credentials")
    await agent()
    await hasReason('kerberos_unreachable')
    await isFinished()
    expect(cluster.task()).toMatchObject({ state: 'Failed', reason: { code: 'kerberos_unreachable' } })
    expect(await kinitCalls()).toBeGreaterThan(1)
    expect(runtime.started).toEqual([])
  })

  it('fails a task without retries when its Kerberos keytab is rejected', async () => {
    await failKinitWith('Preauthentication failed while getting initial credentials')
    await agent()
    await isFinished()
    expect(cluster.task()).toMatchObject({ state: 'Failed', reason: { code: 'kerberos_keytab' } })
    expect(await kinitCalls()).toBe(1)
  })

  it('fails a task whose Kerberos realm was removed after submission', async () => {
    cluster.change({ state: { kerberos: Rows() } })
    await agent()
    await isFinished()
    expect(cluster.task()).toMatchObject({ state: 'Failed', reason: { code: 'kerberos_realm' } })
    expect(await kinitCalls()).toBe(0)
  })

  it("renews a running task's Kerberos ticket, and shows an error while renewal fails", async () => {
    await setTicketLifetime('1 second')
    await agent()
    await isRunning()
    await isRenewed(await ticket())
    allowed = false
    await hasReason('secret_refused')
    expect({ ...cluster.task(), reason: reasonView(cluster.task()?.reason) }).toMatchObject({
      state: 'Running',
      reason: {
        message: expect.stringMatching(
          /could not be renewed\. .*secret ana\/hdfs.* The current ticket expires at 20/,
        ) as string,
      },
    })
    const last = await ticket()
    allowed = true
    await hasReason(undefined)
    expect(await ticket()).not.toBe(last)
    expect(cluster.task()?.state).toBe('Running')
  })

  it('renews a Kerberos ticket immediately after an agent restart', async () => {
    await agent()
    await isRunning()
    const before = await ticket()
    await reconciler?.stop()
    await agent()
    await isRenewed(before)
    expect(runtime.started).toHaveLength(1)
  })

  it('clears a Kerberos renewal error when a restarted agent renews the ticket', async () => {
    await setTicketLifetime('1 second')
    await agent()
    await isRunning()
    allowed = false
    await hasReason('secret_refused')
    await reconciler?.stop()
    allowed = true
    await agent()
    await hasReason(undefined)
    expect(cluster.task()?.state).toBe('Running')
  })
})
