// Retention and team quotas on two real agents, used through the learner's console and the CLI.
import { execFileSync, spawnSync } from 'node:child_process'
import { expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import { Lab } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { launch, Visit } from './browser.ts'

const command = `echo secret-$((6 * 7)); cd "$SUBMARINE_OUTPUT"
  for name in model data scratch; do mkdir $name; yes $name-$((6 * 7)) | head -c 9000000 > $name/file; done`
const job = { team: 'vision', resources: 'cpu=0.1, memory=256Mi' }
const patiently = { timeout: 90_000, interval: 1000 }

it(
  'deletes expired logs and outputs, but retains pinned experiments, models and datasets',
  { ...needs.chromium, timeout: 300_000 },
  async () => {
    const [lab, browser] = await Promise.all([Lab.start({ agents: 2 }), launch()])
    onTestFinished(() => browser.close().then(() => lab.stop()))
    const url = lab.agents[1]?.url ?? ''
    const env = { SUBMARINE_ADDRESS: url, SUBMARINE_TOKEN: lab.token }
    const cli = async (line: string) => {
      const { stdout, stderr } = await runCli(line.split(' '), { env })
      return stdout + stderr
    }
    const replicas = (name: string) =>
      lab.agents.filter(({ data }) => spawnSync('grep', ['-rqF', `${name}-42`, data]).status === 0).length
    await cli('team set vision')
    const train = await lab.submit({ ...job, name: 'train', command })
    const best = await lab.submit({ ...job, name: 'best', command: 'echo best-$((6 * 7))' })
    for (const { id } of [train, best]) await lab.ended(id)
    const save = async (name: string) => [
      await cli(`model register ${name} --from train/model --team vision`),
      await cli(`dataset set ${name} --from train/data --team vision`),
    ]
    await save('first')

    await cli('cluster quota set team:vision --storage 1Mi')
    await expect.poll(() => cli('cluster quota list'), { timeout: 30_000 }).toContain('MiB/1 MiB')
    for (const reply of await save('second')) expect(reply).toContain('Team vision uses')
    expect(await cli('storage disks')).toMatch(/vision +[\d.]+ MiB of 1 MiB/)

    const visit = await Visit.open(browser, url, { token: lab.token })
    const { page } = visit
    const button = (name: string) => page.getByRole('button', { name, exact: true })
    await visit.goto(`/experiments/${best.id}`)
    await button('More').click()
    await button('Pin').click()
    await button('More').click()
    await button('Unpin').waitFor()
    expect(await cli('storage retention set logs --max-age 1s --dry-run')).toMatch(/train.*\nDry run: 1 item/)
    expect(await cli('storage retention get')).toMatch(/logs +unlimited/)
    expect(['secret', 'scratch'].map(replicas)).toEqual([2, 2])
    await cli('storage retention set logs --max-age 1s')
    await lab.until(train.id, ({ expired }) => !!expired?.logs)

    await visit.goto('/disks')
    await page.getByRole('table', { name: 'By team' }).getByText('vision').waitFor()
    await page.getByRole('row', { name: 'Outputs' }).getByRole('button').click()
    await page.getByLabel('Maximum age').fill('1s')
    await button('Preview').click()
    await page.getByText('Saving permanently deletes 1 item').waitFor()
    await button('Save').click()

    await expect.poll(() => ['secret', 'scratch'].map(replicas), patiently).toEqual([0, 0])
    expect(['model', 'data', 'best'].map(replicas)).toEqual([2, 2, 2])
    expect(await cli('experiment logs train')).toMatch(/logs of train .* expired on/)
    await visit.goto(`/experiments/${train.id}`)
    await page.getByText('Outputs expired on').waitFor()
    await page.getByRole('tab', { name: 'Log' }).click()
    await page.getByText('pin it before it expires').waitFor()
    expect(visit.faults).toEqual([])

    const pin = "import submarine; submarine.get_experiment('train').pin()"
    execFileSync('python3', ['-Bc', pin], { env: { ...process.env, ...env, PYTHONPATH: 'sdk/python' } })
    expect((await lab.get(train.id)).pinned).toBe(true)
    await cli('experiment unpin best')
    await lab.until(best.id, ({ expired }) => !!expired?.logs)
  },
)
