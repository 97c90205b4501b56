import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { Lab } from '../cluster/lab.ts'
import { PythonScript } from '../cluster/python.ts'
import { needs } from '../setup/needs.ts'
import { launch, Visit } from './browser.ts'

describe('unsaved files', () => {
  let lab: Lab
  beforeAll(async () => {
    lab = await Lab.start({ agents: 1 })
  })
  afterAll(() => lab.stop())

  const setQuota = (storage: string) =>
    lab.client().call('quotas.put', { params: { subject: 'user:admin' }, body: { limits: { storage } } })
  async function overQuota(): Promise<string> {
    await setQuota('1Mi')
    const command =
      'for step in 500 1000; do mkdir step-$step; yes $step | head -c 3000000 > step-$step/model.pt; done'
    const { id } = await lab.submit({ name: 'llama', command, resources: 'cpu=0.1, memory=64Mi' })
    const body = { targets: [{ kind: 'experiment' as const, ref: id }], permanent: true }
    onTestFinished(async () => void (await lab.client().call('deletions.create', { body })))
    await lab.ended(id)
    return id
  }

  it('browses, deletes and saves unsaved files in the console', needs.chromium, async () => {
    const [id, browser] = await Promise.all([overQuota(), launch()])
    onTestFinished(() => browser.close())
    const visit = await Visit.open(browser, lab.agents[0]?.url ?? '', { token: lab.token })
    const { page } = visit
    const button = (name: string) => page.getByRole('button', { name, exact: true })
    await visit.goto(`/experiments/${id}`)
    await page.getByRole('tab', { name: 'Unsaved files' }).click()
    await button('Save files').click()
    await page.getByText(/^Could not save: .*over the storage quota/).waitFor()
    await page.getByRole('link', { name: 'step-500', exact: true }).click()
    await button('Delete step-500').click()
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    await page.getByText('host-1 has the only copy of 1 file').waitFor()
    await setQuota('1Gi')
    await button('Save files').click()
    await page.getByRole('tab', { name: 'Unsaved files' }).waitFor({ state: 'detached' })
    expect(await lab.get(id)).toMatchObject({ state: 'Succeeded', tasks: [{ artifacts: { files: 1 } }] })
  })

  it(
    'downloads and saves unsaved files, and deletes an output, with the Python SDK',
    needs.python,
    async () => {
      const id = await overQuota()
      await setQuota('1Gi')
      const script = `
      job = submarine.get_experiment("${id}")
      assert [one["files"] for one in job.unsaved()] == [2]
      assert [file.stat().st_size for file in job.download_outputs("out")] == [3000000, 3000000]
      assert job.save() == "Succeeded"
      job.delete_unsaved()
      assert len(job.download_outputs("out")) == 2
      plan = job.delete_outputs("step-5*")
      assert len(job.download_outputs("out")) == 1
      submarine.Client().trash.restore(plan["trash"][0])
      assert len(job.download_outputs("out")) == 2`
      const env = { SUBMARINE_API: lab.agents[0]?.url, SUBMARINE_TOKEN: lab.token }
      await new PythonScript(script, { cwd: lab.folder, env }).succeeded()
    },
  )
})
