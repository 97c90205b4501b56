// The desktop app's short journey, which runs for every change. The other tests are in desktop/.
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { buildDesktop } from '../../main/build.js'
import { Lab, password } from '../cluster/lab.ts'
import { testElectron } from '../setup/electron.ts'
import { needs } from '../setup/needs.ts'
import { DesktopApp } from './desktop/app.ts'
import { authorityOf, connect } from './desktop/journeys.ts'
import { LoginPage } from './pages/login.ts'
import { NodesPage } from './pages/nodes.ts'

describe('the desktop app in Electron', needs.electron, () => {
  beforeAll(async () => {
    testElectron()
    await buildDesktop()
  }, 1_200_000)

  it('connects, logs in and shows live data, as an ordinary user with the sandbox on', async () => {
    const lab = await Lab.start({ agents: 1 })
    onTestFinished(() => lab.stop())
    const home = await mkdtemp(path.join(os.tmpdir(), 'submarine-desktop-'))
    onTestFinished(() => rm(home, { recursive: true, force: true, maxRetries: 10 }))
    const app = await DesktopApp.start({ home })
    onTestFinished(() => app.stop())

    await connect(app.page, `127.0.0.1:${lab.agents[0]?.tls}`, await authorityOf(lab))
    await new LoginPage(app.page).logIn('admin', password)
    const nodes = new NodesPage(app.page)
    await nodes.settled()
    await nodes.go('Nodes')
    await expect.poll(() => nodes.states(), { timeout: 60_000 }).toEqual({ 'host-1': 'Ready' })

    const devtools = await app.page.context().browser()?.newBrowserCDPSession()
    const { processInfo = [] } = (await devtools?.send('SystemInfo.getProcessInfo')) ?? {}
    const renderer = processInfo.find(({ type }) => type === 'renderer')
    const status = await readFile(`/proc/${renderer?.id}/status`, 'utf8')
    expect(status).toMatch(/^Uid:\s+[1-9]/m)
    // The sandbox has its own PID namespace, so the renderer has more IDs than the main process.
    const depth = (text: string) => /^NSpid:(.*)/m.exec(text)?.[1]?.split('\t').length ?? 0
    expect(depth(status)).toBeGreaterThan(depth(await readFile(`/proc/${app.pid}/status`, 'utf8')))
  })
})
