import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { randomUUID } from 'node:crypto'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { bootId } from '../../agent/node/host/proc.ts'
import { type Agent, endTasksIn, eventually, Lab } from './lab.ts'

let lab: Lab
let agent: Agent
let tools: string

beforeAll(async () => {
  tools = await mkdtemp(join(tmpdir(), 'host-crash-'))
  lab = await Lab.start({ agents: 1, env: { PATH: `${tools}:${process.env['PATH']}` } })
  agent = lab.agents[0] as Agent
})
afterAll(async () => {
  await lab?.stop()
  await rm(tools, { recursive: true })
})

/** Ends the tasks, and makes the node's records look like those of an earlier boot. */
async function reboot(): Promise<void> {
  await endTasksIn(agent.data)
  await rm(join(agent.data, 'processes'), { recursive: true, maxRetries: 5 })
  const earlier = randomUUID()
  for (const name of await readdir(agent.data, { recursive: true })) {
    if (!/^node\/([^/]+\.json|flushes)$|\/boot$/.test(name)) continue
    const file = join(agent.data, name)
    await writeFile(file, (await readFile(file, 'utf8')).replaceAll(bootId(), earlier))
  }
}

const setHostState = (state: string | null) =>
  writeFile(join(tools, 'systemctl'), `#!/bin/sh\necho ${state}; [ ${state} = running ]`, { mode: 0o755 })

const command = `
  if [ $SUBMARINE_ATTEMPT = 1 ]; then
    rm -rf ~/ckpt-* ~/unsynced-*; echo synced > ~/ckpt-1; echo synced > $SUBMARINE_OUTPUT/ckpt-1; echo $HOME $SUBMARINE_OUTPUT; sleep 600
  fi
  for at in $SUBMARINE_OUTPUT ~; do cd $at; find . -name 'ckpt-*' -printf '%P %s\\n' | sort -k2r; done`

const reset = [
  'ckpt-1 7',
  '.unsynced-attempt-1/files/output/ckpt-2 0',
  'ckpt-1 7',
  expect.stringMatching(/^unsynced-\w+\/files\/ckpt-2 0$/),
]

it.each([
  ['the last sync after a crash', 'SIGKILL', 'running', reset],
  ['the last sync after a crash while the agent was stopped', 'SIGTERM', 'running', reset],
  ['the newest files after the agent was killed', 'SIGKILL', null, ['ckpt-2 0', 'ckpt-2 0']],
] as const)("restores a retried task's outputs and volume from %s", async (_, signal, host, expected) => {
  await setHostState(host)
  const { id } = await lab.submit({
    name: 'train',
    command,
    resources: 'cpu=1, memory=64Mi',
    retries: 1,
    sync_interval: '1s',
    home: true,
  })
  await lab.until(id, ({ tasks }) => !!tasks[0]?.artifacts?.bytes)
  await eventually('the volume is synced', async () => {
    const { items } = await lab
      .client()
      .call('volumes.files', { params: { volume: 'home' } })
      .catch(() => ({ items: [] }))
    return items.map(({ path }) => path).join() === 'ckpt-1'
  })
  const printed = async () => (await lab.logOf(id)).find((line) => line.startsWith('/'))
  await eventually('the log names the directories', printed)
  const directories = (await printed())?.split(' ') ?? []
  await agent.kill(signal)
  for (const directory of directories) {
    await writeFile(join(directory, 'ckpt-2'), '')
    await rm(join(directory, 'ckpt-1'))
  }
  await (host ? reboot() : endTasksIn(agent.data))
  await agent.start()
  expect((await lab.ended(id)).state).toBe('Succeeded')
  const log = [...(await lab.logOf(id, { attempt: 1 })), ...(await lab.logOf(id, { attempt: 2 }))]
  expect(log.filter((line) => line.includes('ckpt-'))).toEqual(expected)
  if (expected === reset) expect(log.join()).toMatch(/host lost power.*outputs were reset.*volume was reset/)
})

it('gives a task its grace period at shutdown, and resumes it without using a retry', async () => {
  const { id } = await lab.submit({
    name: 'train',
    command: `cd $SUBMARINE_OUTPUT; cat ckpt ~/ckpt && exit
      trap 'sleep 1; echo late | tee ckpt > ~/ckpt; exit 0' TERM; sleep 600 & echo started; wait`,
    grace: 60,
    resources: 'cpu=1, memory=64Mi',
    home: true,
  })
  await lab.until(id, ({ state }) => state === 'Running')
  await eventually('the task has started', async () => (await lab.logOf(id)).includes('started'))
  await setHostState('stopping')
  await agent.kill('SIGTERM')
  await reboot()
  await setHostState('running')
  await agent.start()
  expect(await lab.ended(id)).toMatchObject({
    state: 'Succeeded',
    tasks: [{ attempt: 2, past: [{ reason: { code: 'host_shutdown' } }] }],
  })
  expect((await lab.logOf(id, { attempt: 1 })).join()).not.toMatch(/lost power|reset to their/)
  expect((await lab.logOf(id, { attempt: 2 })).slice(-2)).toEqual(['late', 'late'])
})
