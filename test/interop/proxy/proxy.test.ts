// Two hosts. Every request enters through gpu-2, a learner. The tests are steps of one story.
import { once } from 'node:events'
import type { Browser, Page } from 'playwright'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { password } from '../../cluster/lab.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { presetPack } from '../environments/packs.ts'
import { LabPage } from '../notebooks/lab-page.ts'
import { small } from '../serving/cluster.ts'
import { buildPythonImage, pythonImage } from '../serving/programs.ts'
import { Hosts } from '../training/hosts.ts'
import { Site } from './site.ts'

const proxy = 'https://ml.example.org'
const bare = 'https://bare.example.org'
const alias = 'https://alias.example.org:7460'
const echo = `from http.server import *
class Echo(SimpleHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        self.send_response(200); self.end_headers(); self.wfile.write(body)
ThreadingHTTPServer(("", 8000), Echo).serve_forever()`

describe(
  'tunnels and proxies',
  { ...allOf(needs.engine, needs.chromium, commands('micromamba')), timeout: 300_000 },
  () => {
    let hosts: Hosts
    let site: Site
    let browser: Browser
    let key: string
    const cli = (...args: string[]) => hosts.cli(args)
    const status = (args: string) => site.sh(`curl -sS -o /dev/null -w '%{http_code}' ${args}`)

    async function newPage(url: string): Promise<Page> {
      const context = await browser.newContext({ ignoreHTTPSErrors: url.startsWith(site.tunnel) })
      onTestFinished(() => context.close())
      context.setDefaultTimeout(60_000)
      const page = await context.newPage()
      await page.goto(url)
      return page
    }

    async function openConsole(url: string): Promise<Page> {
      const page = await newPage(url)
      await page.getByLabel('User name').fill('admin')
      await page.getByLabel('Password').fill(password)
      await page.getByRole('button', { name: 'Log in' }).click()
      return page
    }

    /** Returns a prefix for scripts that keeps clients from failing over to the nodes' own addresses. */
    async function logIn(url: string, isPinned = url === site.tunnel): Promise<string> {
      await site.sh(
        `echo '${password}' | $submarine login ${url} --password-stdin ${isPinned ? '--ca submarine-ca.pem' : ''}`,
      )
      return `env SUBMARINE_ADDRESS=${url}`
    }

    async function runCell(page: Page): Promise<void> {
      const lab = new LabPage(page)
      await page.waitForURL(/\/lab/)
      await page.goto(`${lab.base}lab?reset`)
      await lab.newNotebook()
      await lab.run('print("answer", 6 * 7)')
      await lab.output('answer 42')
    }

    beforeAll(async () => {
      const pack = await presetPack('jupyterlab')
      hosts = await Hosts.start(2, {
        share: ['4', '8Gi'],
        agentEnv: async (address) => ({ https_proxy: `http://${address}:9` }),
      })
      await (site = new Site(hosts)).start()
      await buildPythonImage(hosts.machine('gpu-1').engine.docker, '/usr/bin')
      await cli('node', 'cordon', 'gpu-2')
      await cli('environment', 'import', pack)
      await cli('environment', 'settings', '--jupyterlab', 'admin/jupyterlab')
      await cli('environment', 'set', 'base', '--image', pythonImage)
      await cli('environment', 'default', '--all-users', 'base')
      await cli('serve', '--name', 'echo', '--port', '8000', ...small, '--', 'python3', '-c', echo)
      await cli('notebook', 'start')
      key = (await cli('endpoint', 'api-key', 'create', 'test')).trim()
      browser = await site.browser()
    }, 1_200_000)
    afterAll(async () => {
      await browser?.close()
      site?.stop()
      await hosts?.stop()
    })

    it("lets an admin set the cluster's public URLs and TLS certificate through an SSH tunnel", async () => {
      expect(await status(proxy)).toBe('421')
      const page = await openConsole(`${site.tunnel}/settings`)
      await page.getByRole('button', { name: 'Configure' }).click()
      await page.getByLabel('Public URLs').fill(`${proxy}/, ${alias}`)
      await page.getByLabel('TLS certificate').selectOption('install')
      await page.getByLabel('Certificate chain').fill(await site.sh('cat fullchain.pem'))
      await page.getByLabel('Private key').fill(await site.sh('openssl genpkey -algorithm ed25519'))
      await page.getByRole('button', { name: 'Save' }).click()
      await page.getByText('does not belong to the first certificate').waitFor()
      await page.getByLabel('Private key').fill(await site.sh('cat privkey.pem'))
      await page.getByRole('button', { name: 'Save' }).click()
      await page.getByText('*.nb.example.org (valid until').waitFor()
      expect(await cli('cluster', 'public', '--add', bare)).toContain(`${proxy}, ${alias}, ${bare}`)
      expect(await cli('cluster', 'status', '-o', 'json')).toContain('is valid only until')
    })

    it.each([proxy, bare, alias, 'ssh -L'])(
      'serves the console, endpoints, CLI and SDK through %s',
      async (name) => {
        const [url, ca] = name === 'ssh -L' ? [site.tunnel, '--cacert submarine-ca.pem'] : [name, '']
        const endpoint = `${url}/gateway/endpoints/admin/echo`
        const page = await openConsole(`${url}/endpoints`)
        await page.getByRole('link', { name: 'echo' }).click()
        await page.getByText(endpoint).first().waitFor()
        await site.sh(
          `seq 500000 > body; curl -fsS ${ca} -H 'x-api-key: ${key}' --data-binary @body ${endpoint}/ | cmp body`,
        )
        expect(await status(`${ca} -b submarine_login=${key} ${endpoint}/`)).toBe('401')
        expect(
          await status(`${ca} -H 'origin: https://s0.nb.example.org' --json {} ${url}/api/v2/login`),
        ).toBe('403')
        const { unix } = await page.evaluate<{ unix: string }>(
          "fetch('/api/v2/cli').then((one) => one.json())",
        )
        expect(await site.sh(unix.replace('| sh', ''))).toContain(`context add '${url}`)
        const only = await logIn(url)
        await site.sh(
          `eval "$(${only} $submarine env)"; curl -fsS --cacert "$MLFLOW_TRACKING_SERVER_CERT_PATH" ${url}/api/v2/ca.pem`,
        )
        expect(await site.sh(`${only} $submarine endpoint call echo --path / --data [42]`)).toBe('[42]\n')
        expect(
          await site.sh(`${only} python3 -c 'import submarine; print(submarine.Client().gateway.get())'`),
        ).toContain(`${url}/gateway`)
      },
    )

    it('serves a custom TLS certificate, while clients that trust the cluster CA still work', async () => {
      expect([
        await status('https://alias.example.org:7461/v1/models'),
        await status('https://alias.example.org:17000'),
      ]).toEqual(['401', '403'])
      await expect(status('https://unknown.example.org:7460')).rejects.toThrow('SSL certificate')
      await site.sh(
        `${await logIn(alias, true)} python3 -c 'import submarine; submarine.Client().gateway.get()'`,
      )
      await expect(logIn(proxy, true)).rejects.toThrow("not signed by this cluster's CA")
    })

    it('the CLI requires a new login instead of sending the saved token to a new proxy address', async () => {
      await expect(site.sh(`$submarine context add ${proxy}; $submarine node list`)).rejects.toThrow(
        'submarine login',
      )
    })

    it.each(['ssh -L', bare])('opens a notebook with port-forward through %s', async (name) => {
      const url = name === bare ? bare : site.tunnel
      const page = await openConsole(`${url}/notebooks`)
      await page.getByRole('button', { name: 'Open notebook' }).click()
      await page.getByText('submarine port-forward ses-').waitFor()
      const { stdout } = site.background(`${await logIn(url)} $submarine port-forward notebook`)
      await runCell(await newPage(String(await once(stdout, 'data'))))
    })

    it("serves a notebook through nginx on its own subdomain, not on the console's port", async () => {
      await cli('environment', 'settings', '--session-url', 'https://*.nb.example.org')
      const page = await openConsole(`${proxy}/notebooks`)
      const [opened] = await Promise.all([
        page.context().waitForEvent('page'),
        page.getByRole('button', { name: 'Open notebook' }).click(),
      ])
      await runCell(opened)
      expect(new URL(opened.url()).origin).toBe('https://s0.nb.example.org')
      const { pathname } = new URL(await cli('notebook', 'open'))
      expect(await status(`https://s0.nb.example.org:7460/gateway${pathname}`)).not.toBe('200')
      expect(await status(`https://s0.nb.example.org:7461${pathname}`)).toBe('200')
    })

    it('retains a custom TLS certificate across an encryption key rotation and an agent restart', async () => {
      await cli('cluster', 'public', '--cert', site.file('fullchain.pem'), '--key', site.file('privkey.pem'))
      await cli('cluster', 'rotate-key')
      await hosts.killAgent('gpu-2')
      hosts.restartAgent('gpu-2')
      await expect.poll(() => status(alias), { timeout: 60_000 }).toBe('200')
      await cli('cluster', 'public', '--remove-cert')
      await expect.poll(() => status(alias).catch(String)).toContain('SSL certificate')
    })
  },
)
