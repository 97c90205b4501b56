// The table of runs as CSV, through the Python SDK, the CLI and a real browser.
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { Lab } from '../../cluster/lab.ts'
import { launch, Visit } from '../../e2e/browser.ts'
import { needs, outside } from '../../setup/needs.ts'
import { clientEnv, python, scripts } from './mlflow-server.ts'
import { mlflowBin } from './programs.ts'

const bin = mlflowBin() ?? ''

describe('CSV export of runs', { timeout: 400_000 }, () => {
  let lab: Lab
  beforeAll(async () => void (lab = await Lab.start({ agents: 1 })))
  afterAll(() => lab?.stop())
  const login = () => ({ HOME: lab.folder, SUBMARINE_API: lab.agents[0]!.url, SUBMARINE_TOKEN: lab.token })

  it('gives pandas the same values as mlflow.search_runs', outside(!!bin, 'PyPI'), async () => {
    const PYTHONPATH = path.join(import.meta.dirname, '../../../sdk/python')
    const env = { ...clientEnv(lab), ...login(), PYTHONPATH }
    expect((await python(bin, lab.folder, env, '-B', path.join(scripts, 'export.py'))).stdout).toContain(
      '6 equal rows',
    )
  })

  it(
    'the console and the CLI export every matching run in order, beyond the first page',
    needs.chromium,
    async () => {
      const client = lab.client()
      for (let seed = 0; seed < 120; seed++) {
        const { id } = await client.call('runs.create', { body: { project: 'many', name: `运行${seed}` } })
        await client.call('runs.log', { params: { run: id }, body: { params: { seed: String(seed) } } })
      }
      const browser = await launch()
      onTestFinished(() => browser.close())
      const visit = await Visit.open(browser, lab.agents[0]!, { token: lab.token })
      await visit.goto('/projects?project=admin/many&sort=params.seed&q=params.seed>9')
      const [download] = await Promise.all([
        visit.page.waitForEvent('download'),
        visit.page.getByRole('button', { name: 'Export CSV' }).click(),
      ])
      const text = await readFile(await download.path(), 'utf8')
      expect(download.suggestedFilename()).toBe('admin-many-runs.csv')
      expect(text).toMatch(/^\uFEFFrun_id,/)
      expect(text.match(/(?<=^\w+,)运行\d+/gm)).toEqual(
        Array.from({ length: 110 }, (_, at) => `运行${at + 10}`),
      )
      expect(visit.faults).toEqual([])
      const args = 'runs list --csv --project many --sort params.seed --filter params.seed>9'.split(' ')
      expect(await runCli(args, { env: login() })).toMatchObject({ code: 0, stdout: text })
    },
  )
})
