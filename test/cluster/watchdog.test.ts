import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { Lab } from './lab.ts'

/** Makes the main thread spin on SIGUSR2. */
const spinOnSignal = `--import=data:text/javascript,process.on('SIGUSR2',()=>{for(;;);})`

it("the watchdog kills a hung agent without stopping the agent's running task", async () => {
  const lab = await Lab.start({
    agents: 1,
    env: { SUBMARINE_WATCHDOG_SECONDS: '4', NODE_OPTIONS: spinOnSignal },
  })
  onTestFinished(() => lab.stop())
  const agent = await lab.leader()
  const finish = join(lab.folder, 'finish')
  const command = `echo started; until [ -e ${finish} ]; do sleep 0.1; done; echo finished`
  const { id } = await lab.submit({ name: 'train', command, resources: 'cpu=1, memory=64Mi' })
  await lab.until(id, ({ state }) => state === 'Running')

  expect(agent.process?.kill('SIGUSR2')).toBe(true)
  expect(agent.process && (await once(agent.process, 'exit'))).toEqual([null, 'SIGKILL'])
  await expect.poll(() => agent.log()).toContain('The watchdog killed the agent')

  await agent.start()
  await writeFile(finish, '')
  expect(await lab.ended(id)).toMatchObject({ state: 'Succeeded', tasks: [{ attempt: 1 }] })
  expect(await lab.logOf(id)).toEqual(['started', 'finished'])
})
