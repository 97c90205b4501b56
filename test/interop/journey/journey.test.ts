// The packaged product on a network without internet access, driven by the commands that its users type. The tests are
// steps of one story, and docs/admin/offline.md has the same commands.
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { agentVersion } from '../../../agent/daemon/version.ts'
import type { CreateResult } from '../../../cli/hosts/host-batch.ts'
import type { CliInstallCommands } from '../../../contract/api/routes/cli.ts'
import type { Node } from '../../../contract/index.ts'
import { password } from '../../cluster/lab.ts'
import { notLoggedIn, Visit } from '../../e2e/browser.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { LabPage } from '../notebooks/lab-page.ts'
import { pythonImage } from '../serving/programs.ts'
import { newerVersion, prepareMedia, project } from './online.ts'
import { type Shell, type Site, startSite } from './site.ts'
import { codeBlocks } from '../../setup/markdown.ts'

const requirements = allOf(needs.bareHosts, needs.engine, needs.chromium, commands('micromamba', 'tcpdump'))
const slow = { timeout: 300_000, interval: 2000 }
const flowers = '{"inputs": [[5.1, 3.5, 1.4, 0.2], [7.7, 2.6, 6.9, 2.3]]}'
const species = { predictions: [0, 2] }

const json = async <T>(shell: Shell, line: string) => JSON.parse(await shell(`${line} -o json`)) as T
const list = async <T>(shell: Shell, line: string) => (await json<{ items: T[] }>(shell, line)).items

describe('the end-to-end workflow without internet access', { ...requirements, timeout: 1_200_000 }, () => {
  const cleanUp: (() => unknown)[] = []
  let site: Site
  let admin: Shell
  let ana: Shell
  let cluster: CreateResult
  let run: string
  /** The command that `submarine serve` printed, with real inputs. */
  let curl: string
  let saved: string[]
  let hasFailed = false

  const nodes = () => list<Node>(admin, 'submarine node list')
  const predict = async () =>
    JSON.parse(await ana(`submarine endpoint call iris --data '${flowers}'`)) as unknown
  const storedData = async () => [
    await ana('submarine logs first'),
    await ana(`submarine runs export ${run}`),
    await ana('cd $(mktemp -dp ~); submarine cp first:model.joblib . >&2; sha256sum *'),
    await ana('cd $(mktemp -dp ~); submarine model download iris@champion model.joblib >&2; sha256sum *'),
    await ana('cd $(mktemp -dp ~); submarine notebook export explore >&2; cat *'),
  ]

  async function openVisit(origin: string): Promise<Visit> {
    const visit = await Visit.open(site.browser, origin, { ignoreHTTPSErrors: true })
    visit.page.setDefaultTimeout(slow.timeout)
    return visit
  }

  beforeAll(async () => {
    const directory = await mkdtemp(path.join(tmpdir(), 'submarine-journey-'))
    cleanUp.push(() => rm(directory, { recursive: true, force: true }))
    const media = path.join(directory, 'media')
    await mkdir(media)
    await prepareMedia(media)
    site = await startSite(directory, (step) => cleanUp.push(step))
    await site.verifyCut()
    admin = await site.shellOf('admin', media)
    ana = await site.shellOf('ana', project)
  }, 2_400_000)
  afterAll(async () => {
    for (const step of cleanUp.reverse()) await step()
  })
  beforeEach(({ skip }) => skip(hasFailed, 'an earlier step failed'))
  afterEach(({ task }) => {
    hasFailed ||= task.result?.state === 'fail'
    expect(site.outbound()).toEqual([])
  })

  it('creates a cluster from three bare hosts', async () => {
    const bundle = `submarine-agent-${agentVersion}-linux-${process.arch}.tar.gz`
    await admin(
      `tar -xzf ${bundle} -C ~; ln -s ~/submarine-agent-${agentVersion}/bin/submarine ~/.local/bin/`,
    )
    await admin(`echo ${site.hosts[0]?.password} > ~/password`)
    const hosts = site.hosts.map(({ target, hostKey }) => `${target} --host-key ${hostKey}`).join(' ')
    cluster = await json(
      admin,
      `submarine cluster create ${hosts} --bundle ${bundle} --password-file ~/password`,
    )
    await expect.poll(nodes, slow).toMatchObject(Array(3).fill({ liveness: 'ready' }))
  })

  it('imports a container image, environment packs and content for the mirror', async () => {
    await admin(`
      submarine environment settings --offline on
      submarine image import python.tar --name ${pythonImage}
      submarine environment import jupyterlab.pack.tar
      submarine environment settings --jupyterlab admin/jupyterlab
      submarine environment import ml.pack.tar
      submarine environment default --all-users ml
      submarine mirror import content.tar`)
  })

  it('adds a user, who installs the CLI from the cluster and logs in', async () => {
    const { one_time_password } = await json<{ one_time_password: string }>(
      admin,
      'submarine user create ana',
    )
    const { unix } = JSON.parse(await ana(`curl -k ${cluster.origin}/api/v2/cli`)) as CliInstallCommands
    await ana(`
      ${unix}
      echo '${one_time_password}' | submarine login --user ana --password-stdin
      printf '%s\\n' '${one_time_password}' '${password}' | submarine account passwd --password-stdin`)
    expect(await ana('submarine environment list')).toContain('ml')
  })

  it('runs a cell in JupyterLab, and stores the notebook', async () => {
    const link = await ana('submarine notebook start')
    const visit = await openVisit(new URL(link).origin)
    await visit.page.goto(link)
    const lab = new LabPage(visit.page)
    await lab.newNotebook()
    await lab.run('from sklearn.datasets import load_iris; print(len(load_iris().data), "flowers")')
    await lab.output('150 flowers')
    await lab.saveAs('explore.ipynb')
    await expect.poll(() => ana('submarine notebook list'), slow).toContain('explore')
    expect(visit.faults.filter((fault) => fault.startsWith('request to elsewhere'))).toEqual([])
    await visit.close()
    await ana('submarine notebook stop')
  })

  it('trains a model, and logs its loss with the MLflow client', async () => {
    expect(await ana('submarine run --name first --project iris -- python train.py 0.001')).toContain(
      'trained',
    )
    run = (await list<{ id: string }>(ana, 'submarine runs list --project iris'))[0]?.id ?? ''
    expect((await ana(`submarine runs export ${run}`)).match(/loss/g)).toHaveLength(20)
  })

  it('installs a package from the mirror, and records one that the mirror lacks', async () => {
    const importing = (name: string) =>
      ana(`submarine run --with ${name} -- python -c 'import ${name}; print("imported")'`)
    expect(await importing('einops')).toContain('imported')
    await expect(importing('tabulate')).rejects.toThrow('submarine mirror')
    expect(await admin('submarine mirror')).toContain('tabulate')
  })

  it('runs the commands of the skill file that the cluster serves', async () => {
    const skill = await ana(`curl --fail --insecure --silent ${cluster.origin}/SKILL.md`)
    const output = await ana(codeBlocks(skill, 'sh').join('\n'))
    expect(output).toMatch(/"state": "Succeeded".*trained with rate 0\.01.*"loss".*model\.joblib.*trash/s)
  })

  it('runs the commands of "Coming from Determined"', async () => {
    const page = await ana(
      `curl --fail --insecure --silent ${cluster.origin}/docs/guide/coming-from-determined.md`,
    )
    const script = `mkdir ~/ported; cd ~/ported; cat >train.py <<'END'\n${codeBlocks(page, 'python').join('')}\nEND`
    const output = await ana([script, ...codeBlocks(page, 'sh'), 'cat ../state.json'].join('\n'))
    expect(output).toMatch(/from epoch 0.*metrics\.loss.*from epoch 3.*adaptive\.\d.*\{"epoch": 3\}/s)
  })

  it('a served model answers requests from the CLI and from curl', async () => {
    await ana('submarine model register iris --from first/model.joblib --alias champion')
    const printed = await ana('submarine serve iris@champion 2>&1')
    curl = `${/curl .* -d /.exec(printed)?.[0]} '${flowers}' --fail-with-body --silent --show-error`
    expect(await predict()).toEqual(species)
    expect(JSON.parse(await ana(curl))).toEqual(species)
    saved = await storedData()
    expect(saved.join()).toMatch(/trained with rate 0\.001.*loss.*150 flowers/s)
  })

  it('shows the loss chart and every console page without internet access', async () => {
    const visit = await openVisit(cluster.origin)
    const { page } = visit
    visit.expect(notLoggedIn)
    await visit.goto(`/runs/${run}`)
    await page.getByLabel('User name').fill('admin')
    await page.getByLabel('Password', { exact: true }).fill(cluster.password ?? '')
    await page.getByRole('button', { name: 'Log in' }).click()
    await page.locator('main canvas').first().waitFor()
    // The links of the sidebar, of its account menu, and of the tabs above each page.
    const links = page.locator('.sidebar a[href^="/"], .main > nav a')
    const paths = new Set(['/'])
    for (const href of paths) {
      await visit.goto(href)
      await page.locator('main h1').first().waitFor()
      await expect.poll(() => page.getByRole('status').filter({ hasText: 'Loading' }).count()).toBe(0)
      for (const link of await links.all()) paths.add((await link.getAttribute('href')) ?? '/')
    }
    expect(paths.size).toBeGreaterThan(35)
    expect(visit.faults).toEqual([])
    await visit.close()
  })

  it('upgrades every node while a model endpoint keeps serving', async () => {
    await expect.poll(() => admin('submarine cluster status'), slow).toContain('fully replicated')
    await admin(`submarine cluster upgrade import next/submarine-release-${newerVersion}.tar`)
    const upgrade = admin(`submarine cluster upgrade start ${newerVersion} --wait`).then(() => true)
    // A gateway restarts with its agent, so the client must retry a lost connection. An HTTP error fails the test.
    const call = `until ${curl} --max-time 120; do case $? in 7 | 35 | 52 | 56) sleep 0.5 ;; *) exit 1 ;; esac; done`
    do expect(JSON.parse(await ana(call))).toEqual(species)
    while (!(await Promise.race([upgrade, delay(250)])))
    await expect
      .poll(nodes, slow)
      .toMatchObject(Array(3).fill({ inventory: { agent_version: newerVersion } }))
  })

  it('a cluster retains all data and can still train after an upgrade without internet access', async () => {
    expect(await storedData()).toEqual(saved)
    expect(await predict()).toEqual(species)
    expect(await ana('submarine run -- python train.py 0.01')).toContain('trained')
    await site.verifyCut()
  })
})
