// A job that waits for another on a real agent, edited through the CLI, the Python SDK and the console.
import { execFileSync } from 'node:child_process'
import { expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import { Lab } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { launch, Visit } from './browser.ts'

it(
  'edits two pending jobs, and runs the second on the final files of the first',
  { ...needs.chromium, timeout: 300_000 },
  async () => {
    const [lab, browser] = await Promise.all([Lab.start({ agents: 1 }), launch()])
    onTestFinished(() => browser.close().then(() => lab.stop()))
    const url = lab.agents[0]?.url ?? ''
    const env = { SUBMARINE_ADDRESS: url, SUBMARINE_TOKEN: lab.token }
    const cli = async (line: string) => {
      const { stdout, stderr } = await runCli(line.split(' '), { env })
      return stdout + stderr
    }
    await cli('node cordon host-1')
    const command = 'mkdir final; echo weights-$((6 * 7)) > final/model'
    await lab.submit({ name: 'llama', command, resources: 'cpu=0.1, memory=256Mi' })
    const options = '--no-upload --name eval --cpu 0.1 --after llama --input llama/final:in -- cat in/model'
    expect(await cli(`run --dry-run ${options}`)).toContain('Waiting for llama')
    await cli(`run --detach ${options}`)
    expect(await cli('experiment edit llama --timeout 1h')).toContain('keeps its queue position')
    expect(await cli('experiment extend llama 1h')).toContain('lost its queue position')
    const edit = "import submarine; submarine.get_experiment('eval').edit(resources={'cpu': 0.2})"
    execFileSync('python3', ['-Bc', edit], { env: { ...process.env, ...env, PYTHONPATH: 'sdk/python' } })

    const { id } = await lab.get('eval')
    const visit = await Visit.open(browser, url, { token: lab.token })
    const { page } = visit
    await visit.goto(`/experiments/${id}`)
    await page.getByRole('region', { name: 'Pending reason' }).getByText('Waiting for llama').waitFor()
    await page.getByRole('button', { name: 'Change request' }).click()
    await page
      .getByRole('dialog')
      .getByLabel(/^Memory/)
      .fill('128Mi')
    await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click()
    await page.getByRole('dialog').waitFor({ state: 'hidden' })
    expect(visit.faults).toEqual([])

    await cli('node uncordon host-1')
    const { tasks } = await lab.ended(id)
    expect(tasks).toMatchObject([{ state: 'Succeeded', resources: { cpu: 0.2, memory: 128 * 1024 ** 2 } }])
    expect(await cli('logs eval')).toContain('weights-42')
  },
)
