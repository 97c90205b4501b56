// Storages, datasets, code sources and SQL in the console, with a real engine, git server and S3 server.
import { execFileSync } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import path from 'node:path'
import { S3 } from '@aws-sdk/client-s3'
import type { Browser, Locator } from 'playwright'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { loadBaseImage } from '../../agent/kinds/images/base-image.ts'
import { Lab } from '../cluster/lab.ts'
import { PythonScript } from '../cluster/python.ts'
import { type Engine, startEngine } from '../docker/engine.ts'
import type { Host } from '../docker/lan.ts'
import { GitServer, gitToken } from '../interop/storage/git-server.ts'
import { startS3 } from '../interop/storage/servers.ts'
import { allOf, commands, needs } from '../setup/needs.ts'
import { axe, tooWide } from './accessible.ts'
import { launch, Visit } from './browser.ts'
import { NewExperimentPage } from './pages/new-experiment.ts'

const pixel =
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=='
const clicks = 'country,clicks\nde,3\nfr,\nde,4\n'
const small = { CPU: '0.2', Memory: '256Mi' }
const file = (name: string, content: string | Buffer) => ({
  name,
  mimeType: '',
  buffer: Buffer.from(content),
})

describe('data in the console', allOf(needs.engine, needs.chromium, commands('git', 'micromamba')), () => {
  let root: string
  let engine: Engine
  let git: GitServer
  let s3: Awaited<ReturnType<typeof startS3>>
  let lab: Lab
  let browser: Browser
  let visit: Visit
  let ui: NewExperimentPage

  beforeAll(async () => {
    // An engine's sockets need a short path.
    root = await mkdtemp('/tmp/d-')
    engine = await startEngine({ root: path.join(root, 'engine') })
    git = await GitServer.start(path.join(root, 'git'), engine.gateway)
    s3 = await startS3({ address: engine.gateway, command: (line) => line } as Host)
    const credentials = { accessKeyId: s3.credentials.access_key, secretAccessKey: s3.credentials.secret_key }
    const bucket = new S3({ endpoint: s3.url, region: 'us-east-1', forcePathStyle: true, credentials })
    await bucket.putObject({ Bucket: 'data', Key: 'clicks.csv', Body: clicks })
    bucket.destroy()
    const docker = { socket: engine.socket, image: (await loadBaseImage(engine.docker)).tag }
    lab = await Lab.start({ agents: 1, docker, memory: 2 * 1024 ** 3, env: { NODE_EXTRA_CA_CERTS: git.ca } })
    browser = await launch()
  }, 600_000)
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
    git?.stop()
    await s3?.stop()
    await engine?.stop()
    await rm(root, { recursive: true, force: true })
  })
  beforeEach(async () => {
    visit = await Visit.open(browser, lab.agents[0]?.url ?? '', { token: lab.token, reducedMotion: 'reduce' })
    ui = new NewExperimentPage(visit.page)
  })
  afterEach(async () => {
    const { faults } = visit
    await visit.close()
    expect(faults).toEqual([])
  })

  const click = (name: string, within: Locator = ui.main) =>
    within.getByRole('button', { name, exact: true }).click()
  const follow = (name: string) => ui.main.getByRole('link', { name, exact: true }).first().click()
  const choose = (name: string, within = ui.dialog) => within.getByRole('radiogroup').getByText(name).click()
  const cells = () =>
    ui.main
      .getByRole('region', { name: /^Preview of/ })
      .locator('td')
      .allInnerTexts()
  const accessible = async () => {
    expect([...(await axe(visit.page, visit.page.url())), ...(await tooWide(visit.page))]).toEqual([])
  }
  async function fill(values: Record<string, string>) {
    for (const [label, value] of Object.entries(values))
      await ui.dialog
        .getByLabel(label, { exact: true })
        .and(visit.page.locator(':not([type=radio])'))
        .fill(value)
  }
  async function save(verb = 'Save') {
    await click(verb, ui.dialog)
    await ui.dialog.waitFor({ state: 'detached' })
  }
  /** Waits for the experiment that the page shows. */
  async function ended() {
    await visit.page.waitForURL(/\/experiments\/exp/)
    const { id, state, spec } = await lab.ended(path.basename(visit.page.url()))
    const log = await lab.logOf(id)
    expect(state, log.join('\n')).toBe('Succeeded')
    return { id, spec, log }
  }

  it('adds an S3 storage in the console, and accepts only valid credentials', async () => {
    visit.expect(/status of 424/)
    await visit.goto('/storages?do=new')
    await fill({ Name: 'lab', URL: s3.url })
    await save()
    await ui.main.getByText('Not logged in').waitFor()
    await click('Log in to admin/lab')
    await fill({ 'Access key ID': s3.credentials.access_key, 'Secret access key': 'wrong' })
    await click('Log in', ui.dialog)
    await ui.dialog.getByRole('alert').waitFor()
    await accessible()
    await fill({ 'Secret access key': s3.credentials.secret_key })
    await save('Log in')
    await ui.main.getByText('Logged in', { exact: true }).waitFor()
    await click('Check connection to admin/lab')
    await ui.toasts.getByText('with the secret admin/storage.admin.lab').waitFor()
    await accessible()
  })

  it('previews the versions of a dataset, and queries it', async () => {
    await visit.goto('/datasets?do=new')
    await fill({ Name: 'clicks', Tags: 'ads, raw' })
    await choose('URL')
    await fill({ URL: 's3://data/clicks.csv' })
    await save()
    await follow('clicks.csv')
    await expect.poll(cells).toEqual(['de', '3', 'fr', 'NULL', 'de', '4'])
    await accessible()

    await click('New version')
    await choose('Upload')
    const svg = '<svg xmlns="http://www.w3.org/2000/svg" onload="console.error(1)"/>'
    const files = [file('a.csv', clicks), file('a.png', Buffer.from(pixel, 'base64')), file('evil.svg', svg)]
    await ui.dialog.getByLabel('Files', { exact: true }).setInputFiles(files)
    await save()
    await follow('evil.svg')
    await ui.main.getByText(svg).waitFor()
    await visit.page.goBack()
    await follow('a.png')
    const image = ui.main.getByRole('img', { name: 'a.png' })
    await expect.poll(() => image.evaluate((one: { naturalWidth: number }) => one.naturalWidth)).toBe(1)

    await ui.main.getByLabel('Version').selectOption('v1')
    await click('Query')
    await fill({ 'SQL query': "SELECT sum(clicks) FROM clicks WHERE country = 'de'" })
    await save('Run query')
    expect((await ended()).spec.datasets).toMatchObject([{ dataset: 'admin/clicks@1' }])
    await expect.poll(cells).toEqual(['7'])
    await accessible()
  })

  it('the web console runs code from git, and fetches it again only if the repository URL changes', async () => {
    const first = git.commit('vision.git', { 'version.txt': 'one\n' })
    git.git('vision.git', 'tag', 'v1')
    git.commit('vision.git', { 'version.txt': 'two\n' })
    await visit.goto('/secrets?do=new')
    await fill({ Name: 'git', Value: gitToken, 'Server URL': git.https })
    await save()

    await visit.goto('/experiments/new')
    await choose('Git', ui.main)
    await ui.unfold()
    await ui.fill({ Name: 'train', Command: 'cat version.txt; cp /data/a.csv /output', ...small })
    await ui.fill({ 'Repository URL': `${git.https}/vision.git`, 'Branch, tag or commit': 'v1' })
    await ui.field('Datasets').selectOption('clicks')
    await ui.fill({ 'Mount path of clicks': '/data' })
    await ui.field('Storages').selectOption('lab')
    await accessible()
    await ui.submit()
    const { id, spec, log } = await ended()
    expect(log).toEqual(['one'])
    await ui.main.getByText(`${git.https}/vision.git#v1`).waitFor()
    await ui.main.getByText(first.slice(0, 12)).waitFor()
    await accessible()
    git.git('vision.git', 'tag', '--force', 'v1')
    await follow('Edit and run again')
    await ui.main.getByText(/^Pinned to/).waitFor()
    await ui.submit()
    expect((await ended()).spec).toEqual({ ...spec, rerun: id })

    await visit.goto(`/experiments/new?from=${id}`)
    await ui.main.getByText(/^Pinned to/).waitFor()
    await ui.fill({ Name: 'newer', 'Branch, tag or commit': 'main' })
    await ui.submit()
    expect((await ended()).log).toEqual(['two'])
  })

  it('follows lineage links between a dataset, its experiments and its models', async () => {
    await lab
      .client()
      .call('models.register', { params: { model: 'net' }, body: { from: { experiment: 'newer' } } })
    await visit.goto('/datasets?do=new')
    await choose('Experiment')
    await fill({ Name: 'clean', 'Experiment outputs': 'newer/a.csv' })
    await save()
    await ui.main.getByRole('tab', { name: 'Lineage' }).click()
    await follow('newer/a.csv')
    await ui.main.getByRole('tab', { name: 'Overview' }).click()
    await follow('dataset://admin/clicks@2')
    await ui.main.getByRole('tab', { name: 'Lineage' }).click()
    await ui.main.getByRole('link', { name: 'admin/clean@1' }).waitFor()
    await accessible()
    await follow('admin/net@1')
    await follow('admin/clicks@2')
    await follow('Datasets')
    await ui.main.getByRole('row', { name: /admin\/clicks.*ads.*host-1/ }).waitFor()
    await accessible()
  })

  it('runs code from an archive on two ranks, and filters the log by rank', async () => {
    git.commit('tool.git', { 'rank.sh': 'echo "hello from $RANK"' })
    execFileSync('tar', ['-czf', 'files/tool.tgz', '-C', 'tool.git', 'rank.sh'], { cwd: git.root })
    await lab.client().call('policy.set', { body: { host_network: ['*'] } })
    await visit.goto('/experiments/new')
    await ui.unfold()
    await ui.field('Type').selectOption('PyTorch')
    await choose('Archive', ui.main)
    await ui.fill({ Name: 'gang', Nodes: '2', Command: 'sh rank.sh', ...small })
    await ui.fill({ 'Archive URL': `${git.https}/files/tool.tgz` })
    await accessible()
    await ui.submit()
    const { spec } = await ended()
    await ui.main.getByTitle(spec.code?.sha256 ?? '').waitFor()
    await ui.main.getByRole('columnheader', { name: 'Rank' }).waitFor()
    await ui.main.getByRole('tab', { name: 'Log' }).click()
    await ui.main.getByText('hello from 0').waitFor()
    await ui.main.getByLabel('Task', { exact: true }).selectOption('Rank 1 (worker-1)')
    await ui.main.getByText('hello from 0').waitFor({ state: 'detached' })
    await ui.main.getByText('hello from 1').waitFor()
  })

  it('uses storages, datasets, SQL, git code and archives from the Python SDK', needs.python, async () => {
    const env = { SUBMARINE_API: lab.agents[0]?.url, SUBMARINE_TOKEN: lab.token }
    const script = String.raw`
      client = submarine.Client()
      secret = client.storages.login("lab", **${JSON.stringify(s3.credentials)})["secret"]
      assert client.storages.check("lab")["secret"] == secret
      assert client.datasets.preview("clicks@1", path="clicks.csv")["rows"][1] == ["fr", None]
      query = submarine.sql("SELECT count(*) AS n FROM clicks", datasets=["clicks"])
      assert query.wait_for_finish() == "Succeeded"
      assert [one.read_text() for one in query.download_outputs("out", "result.csv")] == ["n\n3\n"]
      assert client.datasets.lineage("clicks")["experiments"][0]["id"] == query.id
      for code in {"git": "${git.https}/tool.git#main"}, {"archive": "${git.https}/files/tool.tgz"}:
        job = submarine.create_experiment(
          "sdk", "ls rank.sh /code/clicks.csv", localize_artifacts=["s3://data/clicks.csv"], storages=["lab"], **code
        )
        assert job.run().wait_for_finish(print_output=True) == "Succeeded"`
    await new PythonScript(script, { cwd: root, env }).succeeded()
  })
})
