// Checks who can use the login. The content security policy is off, so that the main process's own check is tested.
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { makeAuthority } from '../../../cli/testing/certificates.ts'
import { DoubleAgent, DoubleCluster } from '../../../cli/testing/double-agent.ts'
import { type AppOptions, DesktopApp } from './app.ts'
import { connect } from './journeys.ts'

const url = (name: string) => `app://console/api/v2/experiments?probe=${name}`
const forged = { origin: 'app://console', 'x-console-stamp': 'app://console', accept: '', 'user-agent': '' }

/** A script that requests the API in each way that reports its end. Each probe's name starts with `who`. */
const requestsOf = (who: string) => `Promise.allSettled([
  new Promise((done) => Object.assign(new Image(), { onerror: done, src: '${url(`${who}-img`)}' })),
  new Promise((done) => new EventSource('${url(`${who}-events`)}').onerror = ({ target }) => done(target.close())),
  fetch('${url(`${who}-fetch`)}'),
  fetch('${url(`${who}-opaque`)}', { mode: 'no-cors', referrerPolicy: 'no-referrer' }),
  fetch('${url(`${who}-forged`)}', { headers: ${JSON.stringify(forged)} }),
])`
const workerScript = `fetch('${url('foreign-worker')}', { headers: ${JSON.stringify(forged)} }).finally(() => postMessage(''))`
/** Scripts of a foreign frame. Each runs in its own frame, because a navigation would cancel the others. */
const attacks = [
  `await ${requestsOf('foreign')}`,
  `await new Promise((done) => new Worker(URL.createObjectURL(new Blob([${JSON.stringify(workerScript)}]))).onmessage = done)`,
  `add('<iframe src="${url('foreign-iframe')}"></iframe>')`,
  `add('<form method="post" action="${url('foreign-form')}"></form>').submit()`,
  `add('<form method="post" target="_top" action="${url('foreign-top-form')}"></form>').submit()`,
  `add('<a download href="${url('foreign-download')}"></a>').click()`,
  `add('<a ping="${url('foreign-ping')}" href="#"></a>').click()`,
  `location = '${url('foreign-navigation')}'`,
  `top.location = '${url('foreign-top')}'`,
]
const add = `const add = (html) => (document.body.insertAdjacentHTML('beforeend', html), document.body.lastChild)`

export function foreignFrameJourneys(options: Omit<AppOptions, 'home'>): void {
  let agent: DoubleAgent
  let home: string
  let app: DesktopApp
  /** Returns the probes that reached the agent with the login. */
  const probes = (who: string) =>
    agent.requests
      .filter(({ headers, query }) => headers.authorization && query.get('probe')?.startsWith(who))
      .map(({ query }) => query.get('probe') ?? '')
      .toSorted()

  beforeAll(async () => {
    const authority = await makeAuthority()
    agent = await DoubleAgent.start(new DoubleCluster(authority))
    home = await mkdtemp(path.join(os.tmpdir(), 'submarine-desktop-'))
    app = await DesktopApp.start({ home, ...options })
    await connect(app.page, agent.address, authority.sha256)
    await app.page.evaluate(`fetch('/api/v2/login', {
      method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"user":"admin","password":"right"}',
    }).then(({ status }) => status)`)
  })
  afterAll(async () => {
    await app?.stop()
    agent?.kill()
    await rm(home, { recursive: true, force: true, maxRetries: 10 })
  })

  it('shows logged HTML in a sandboxed frame, which has no desktop API', async () => {
    await app.page.evaluate(`{ ${add}; void add('<iframe id="logged" sandbox srcdoc="a report"></iframe>') }`)
    const body = app.page.frameLocator('#logged').getByText('a report')
    expect(await body.evaluate(() => 'desktop' in globalThis)).toBe(false)
  })

  it("runs the console's worker for tables", async () => {
    const script = (await readdir('renderer/dist/assets')).find((name) => /^table-worker.*\.js$/.test(name))
    const table = await app.page.evaluate(`new Promise((resolve, reject) => {
      const worker = new Worker('/assets/${script}', { type: 'module' })
      Object.assign(worker, { onmessage: ({ data }) => resolve(data), onerror: reject })
      worker.postMessage(new Blob(['{"columns":["loss"],"data":[[1]]}']))
      worker.postMessage({ offset: 0, size: 1 })
    })`)
    expect(table).toMatchObject({ columns: ['loss'] })
  })

  it("lets the console's images, frames, streams and download links use the login", async () => {
    const devtools = await app.page.context().newCDPSession(app.page)
    await devtools.send('Page.enable')
    await devtools.send('Page.setBypassCSP', { enabled: true })
    await app.page.goto('app://console/connect')
    await app.page.evaluate(`{
      ${add}
      add('<iframe src="${url('own-iframe')}"></iframe>')
      add('<a download href="${url('own-download')}"></a>').click()
      ${requestsOf('own')}.then(() => undefined)
    }`)
    const ways = ['download', 'events', 'fetch', 'forged', 'iframe', 'img', 'opaque']
    await expect.poll(() => probes('own')).toEqual(ways.map((way) => `own-${way}`))
  })

  it('keeps the login from a foreign frame, whatever kind of request it makes', async () => {
    for (const attack of attacks) {
      const script = `${add}; try { ${attack} } finally { parent.postMessage('', '*') }`
      await app.page.evaluate(`new Promise((done) => {
        onmessage = () => done()
        const frame = document.createElement('iframe')
        frame.sandbox = 'allow-scripts allow-forms allow-top-navigation allow-downloads'
        frame.srcdoc = ${JSON.stringify(`<body><script type="module">${script}</script>`)}
        document.body.append(frame)
      })`)
      // A refused navigation has no event, but it started before these requests.
      await app.page.evaluate(`${requestsOf('later')}.then(() => undefined)`)
    }
    expect(probes('foreign')).toEqual([])
    expect(app.page.url()).toBe('app://console/connect')
  })
}
