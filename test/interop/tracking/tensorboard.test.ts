// Real TensorBoard in Chromium, on two hosts without internet access. The tests are steps of one story.
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import type { Browser, BrowserContext, Page } from 'playwright'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Session } from '../../../contract/notebooks/session.ts'
import type { Run } from '../../../contract/tracking/run.ts'
import { password } from '../../cluster/lab.ts'
import { launch } from '../../e2e/browser.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { presetPack } from '../environments/packs.ts'
import { exec } from '../serving/cluster.ts'
import { buildPythonImage } from '../serving/programs.ts'
import { Hosts } from '../training/hosts.ts'

const slow = { timeout: 60_000, interval: 500 }

describe(
  'TensorBoard',
  { ...allOf(needs.engine, needs.chromium, commands('micromamba')), timeout: 600_000 },
  () => {
    let hosts: Hosts
    let browser: Browser
    let context: BrowserContext
    let live: string

    async function train(name: string, steps: number, ...options: string[]) {
      const script = await readFile(path.join(import.meta.dirname, 'tensorboard/train.py'), 'utf8')
      const command = ['--', 'python', '-c', script, String(steps)]
      return hosts.cli([
        'run',
        '--name',
        name,
        '--no-upload',
        '--no-kernel',
        '--environment',
        'tensorboard',
        ...options,
        ...command,
      ])
    }
    async function pointsOf(name: string) {
      const headers = { origin: `https://${hosts.machine('gpu-1').host.address}:7460` }
      const response = await context.request.post('/api/v2/run-searches', { data: {}, headers })
      const { items } = (await response.json()) as { items: Run[] }
      return items.find(({ job }) => job?.name === name)?.metrics['loss']?.count ?? 0
    }
    const sessions = async () => (await hosts.json<{ items: Session[] }>('notebook', 'sessions')).items
    const tagsIn = (page: Page) => page.evaluate(async () => (await fetch('data/plugin/scalars/tags')).text())

    beforeAll(async () => {
      const pack = await presetPack('tensorboard')
      hosts = await Hosts.start(2, { share: ['4', '8Gi'] })
      for (const name of hosts.names) await buildPythonImage(hosts.machine(name).engine.docker, '/usr/bin')
      await hosts.cli(['node', 'cordon', 'gpu-1'])
      await hosts.cli(['environment', 'import', pack])
      await hosts.cli(['environment', 'settings', '--tensorboard', 'admin/tensorboard'])
      browser = await launch()
      const baseURL = `https://${hosts.machine('gpu-1').host.address}:7460`
      context = await browser.newContext({ ignoreHTTPSErrors: true, baseURL })
      context.setDefaultTimeout(90_000)
      await context.request.post('/api/v2/login', { data: { user: 'admin', password } })
    }, 1_200_000)
    afterAll(async () => {
      await browser?.close()
      await hosts?.stop()
    })

    it('imports TensorBoard scalars from both finished and running tasks', async () => {
      await train('done', 5)
      expect(await pointsOf('done')).toBe(5)
      live = (await train('live', 10_000, '--detach', '--tensorboard')).trim()
      await expect.poll(() => pointsOf('live'), slow).toBeGreaterThan(0)
    })

    it("starts TensorBoard with an experiment, and opens it from the experiment's page", async () => {
      await expect.poll(sessions, slow).toMatchObject([{ tensorboard: [live], state: 'ready' }])
      const page = await context.newPage()
      await page.goto(`/experiments/${live}`)
      await page.getByRole('button', { name: 'More', exact: true }).click()
      const [board] = await Promise.all([
        context.waitForEvent('page'),
        page.getByRole('button', { name: 'Open TensorBoard' }).click(),
      ])
      await board.locator('scalar-card', { hasText: 'loss' }).waitFor()
      expect(await tagsIn(board)).not.toContain('done-')
      expect(await sessions()).toHaveLength(1)
      await Promise.all([
        board.waitForResponse((one) => one.url().endsWith('/submarine/used') && one.ok()),
        board.keyboard.press('a'),
      ])
      await Promise.all([page.close(), board.close()])
    })

    it("rejects TensorBoard requests that bypass the cluster's authenticating proxy", async () => {
      const id = (await sessions())[0]?.id ?? ''
      const script = `import http.client, os
server = http.client.HTTPConnection("127.0.0.1", int(os.environ["PORT"]))
server.request("GET", "/sessions/${id}/data/runs")
exit(server.getresponse().status - 400)`
      await expect(hosts.cli(['exec', id, '--', 'python3', '-c', script])).rejects.toThrow('exited with 3:')
    })

    it('opens TensorBoard from the link that the Python SDK returns', async () => {
      const env = {
        ...process.env,
        ...hosts.env,
        PYTHONPATH: path.join(import.meta.dirname, '../../../sdk/python'),
      }
      const { stdout } = await exec(
        'python3',
        ['-Bc', 'import submarine; print(submarine.tensorboard("done"))'],
        { env },
      )
      const board = await context.newPage()
      await board.goto(stdout)
      await board.locator('scalar-card', { hasText: 'loss' }).waitFor()
      await board.close()
    })

    it('TensorBoard shows several experiments live, and stops when idle even if its tab is open', async () => {
      await hosts.cli(['node', 'uncordon', 'gpu-1'])
      await hosts.cli(['node', 'cordon', 'gpu-2'])
      const { id, url, node } = await hosts.json<Session & { url: string }>(
        'experiment',
        'tensorboard',
        'done',
        'live',
        '--idle-timeout',
        '30s',
      )
      expect(node).toBe('gpu-1')
      const board = await context.newPage()
      await board.goto(url)
      await board.locator('scalar-card', { hasText: 'loss' }).waitFor()
      await board.keyboard.press('a')
      await hosts.cli(['exec', 'live', '--', 'sh', '-c', ': > /output/go'])
      await expect.poll(() => tagsIn(board), slow).toContain('"late"')
      expect(await tagsIn(board)).toContain('done-')
      await expect
        .poll(
          () =>
            tagsIn(board)
              .catch(() => '')
              .then(sessions),
          slow,
        )
        .toContainEqual(expect.objectContaining({ id, state: 'stopped' }))
      expect((await sessions()).find((one) => one.id === id)?.reason?.code).toBe('idle')
    })

    it('shows the first events in a page that was opened before them', async () => {
      await train('slow-start', 10_000, '--detach', '--env', 'WAIT_FOR_GO=1')
      const { url } = await hosts.json<{ url: string }>('experiment', 'tensorboard', 'slow-start')
      const board = await context.newPage()
      await board.goto(url)
      await board.getByText('No dashboards are active').waitFor()
      await hosts.cli(['exec', 'slow-start', '--', 'sh', '-c', ': > /output/go'])
      await board.locator('scalar-card', { hasText: 'loss' }).waitFor()
    })
  },
)
