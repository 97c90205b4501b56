import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import { Lab } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { launch, Visit } from './browser.ts'

let lab: Lab
// Clients use the second agent, a learner, which has no cluster key.
const url = () => lab.agents[1]?.url ?? ''
beforeAll(async () => {
  const plugins = path.resolve(import.meta.dirname, '../../agent/submitters/testing')
  lab = await Lab.start({ agents: 2, args: ['--submitter-dir', plugins] })
})
afterAll(() => lab?.stop())

async function cli(line: string, succeeds = true) {
  const env = { SUBMARINE_ADDRESS: url(), SUBMARINE_TOKEN: lab.token }
  const { code, stdout, stderr } = await runCli(line.split(' '), { env, cwd: lab.folder })
  expect(code === 0, stdout + stderr).toBe(succeeds)
  return stderr + stdout
}

async function fileOf(content: string) {
  const file = path.join(lab.folder, 'credential')
  await writeFile(file, content)
  return file
}
const kubeconfig = (user: object) =>
  fileOf(
    JSON.stringify({
      'current-context': 'a',
      contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
      clusters: [{ name: 'a', cluster: { server: 'https://127.0.0.1:2' } }],
      users: [{ name: 'a', user }],
    }),
  )

it('adds, updates and checks an external compute cluster with the CLI', async () => {
  expect(await cli('cluster compute add lab --submitter slurm', false)).toContain('slurm not found')
  expect(await cli('cluster compute add lab --submitter faulty', false)).toContain('url is required')
  await cli('cluster compute add lab --submitter faulty --set url=one --start-deadline 90s')
  expect(await cli('cluster compute check lab', false)).toMatch(/Starting a test job.*failed +Login: one/s)
  await cli(`cluster compute edit lab --credential token=${await fileOf('hunter2')}`)
  await cli('cluster rotate-key')
  await cli('cluster compute edit lab --set url=two')
  expect(await cli('cluster compute check lab')).toMatch(/ok +Login: two/)
  expect(await cli('cluster compute get lab')).toMatch(/Credentials: token\n.*deadline: 1.*30/s)
  expect(await cli('cluster compute list')).toMatch(/^lab +faulty/m)
  await cli('cluster compute delete lab --yes')
})

describe('compute clusters in the console', needs.chromium, () => {
  it('the web console manages an external Kubernetes cluster, but rejects a kubeconfig with `exec`', async () => {
    const browser = await launch()
    onTestFinished(() => browser.close())
    const visit = await Visit.open(browser, url(), { token: lab.token, reducedMotion: 'reduce' })
    visit.expect(/status of 400.*computes\/big$/)
    const { page } = visit
    const dialog = page.getByRole('dialog')
    const click = (name: string) => page.getByRole('button', { name, exact: true }).first().click()
    const save = () =>
      dialog
        .getByRole('button')
        .last()
        .click()
        .then(() => dialog.waitFor({ state: 'hidden' }))

    await visit.goto('/computes?do=new')
    await dialog.getByLabel('Name', { exact: true }).fill('big')
    await dialog.getByLabel('Namespace').fill('ml')
    await dialog
      .getByLabel('Kubeconfig')
      .setInputFiles(await kubeconfig({ exec: { apiVersion: 'v1', command: 'id' } }))
    await click('Save')
    await dialog.getByRole('alert').getByText('uses "exec"').waitFor()
    await dialog.getByLabel('Kubeconfig').setInputFiles([])
    await dialog.getByLabel('Kubeconfig').setInputFiles(await kubeconfig({ token: 'hunter2' }))
    await save()
    await click('Edit admin/big')
    await dialog.getByLabel('Start deadline').fill('1h')
    await save()
    await click('Share admin/big')
    await dialog.getByRole('combobox').first().selectOption('everyone')
    await save()
    expect(await lab.client().call('computes.get', { params: { compute: 'big' } })).toMatchObject({
      settings: { namespace: 'ml' },
      credential_names: ['kubeconfig'],
      start_deadline: 3600,
      sharing: { visibility: 'everyone' },
    })
    await click('Check big')
    await dialog.getByText('ECONNREFUSED').waitFor()

    await cli('cluster compute default big')
    await cli('cluster compute delete big --yes')
    await visit.goto('/computes')
    const warning = page.getByText('Your default, big, was deleted')
    await warning.getByRole('button').click()
    await warning.waitFor({ state: 'hidden' })
    expect(await cli('cluster compute default')).toContain('local')
    expect(visit.faults).toEqual([])
  })
})
