// Launches Chromium for console tests, and records page errors and policy violations.
import {
  type Browser,
  type BrowserContext,
  type BrowserContextOptions,
  chromium as engine,
  type Page,
} from 'playwright'
import { chromium } from '../setup/needs.ts'
import type { Agent } from '../cluster/lab.ts'

const timeoutMs = 20_000

/**
 * This list replaces Playwright's own. We add the last two entries, because the address bar of each new
 * window otherwise loads hundreds of scripts while the page under test loads.
 */
const disabledFeatures = [
  'AvoidUnnecessaryBeforeUnloadCheckSync',
  'DestroyProfileOnBrowserClose',
  'HttpsUpgrades',
  'HttpsFirstBalancedModeAutoEnable',
  'LensOverlay',
  'MediaRouter',
  'PaintHolding',
  'ThirdPartyStoragePartitioning',
  'AvoidCorsURLLoaderRestartOnRedirect',
  'OptimizationHints',
  'NetworkTimeServiceQuerying',
  'AimEnabled',
  'PreconnectToSearch',
  'WebUIOmniboxPopup',
  'WebUIOmniboxAimPopup',
]

/** Launches Debian's Chromium in headless mode. `env` is its complete environment. */
export function launch(env: NodeJS.ProcessEnv = process.env, more: string[] = []): Promise<Browser> {
  return engine.launch({
    executablePath: process.platform === 'linux' ? `${import.meta.dirname}/steady-chromium.py` : chromium(),
    headless: true,
    env: { ...env, CHROMIUM: chromium() },
    args: [
      ...more,
      '--no-sandbox',
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      `--disable-features=${disabledFeatures.join()}`,
    ],
  })
}

export interface VisitOptions extends BrowserContextOptions {
  /** A login token, to start the visit logged in. */
  readonly token?: string
}

/** One user's browser window on the console of an agent. */
export class Visit {
  readonly page: Page
  readonly origin: string
  readonly #context: BrowserContext
  readonly #faults: string[] = []
  /** Our own init script is blocked in a frame that shows logged HTML. */
  #expected: readonly RegExp[] = [/Blocked script execution in 'about:srcdoc'/]

  private constructor(context: BrowserContext, page: Page, origin: string) {
    this.#context = context
    this.page = page
    this.origin = origin
  }

  static async open(browser: Browser, agent: Agent | string, options: VisitOptions = {}): Promise<Visit> {
    const origin = typeof agent === 'string' ? agent : agent.url
    const { token, ...rest } = options
    const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, ...rest })
    context.setDefaultTimeout(timeoutMs)
    if (token) await context.addCookies([{ name: 'submarine_login', value: token, url: origin }])
    await context.addInitScript(reportViolations)
    const visit = new Visit(context, await context.newPage(), origin)
    visit.#watch()
    return visit
  }

  /** Console errors, uncaught errors, content security policy violations and cross-origin requests. */
  get faults(): readonly string[] {
    return this.#faults.filter((fault) => !this.#expected.some((one) => one.test(fault)))
  }

  /** Ignores these faults. The browser logs every status of 400 and above, even when the page expects it. */
  expect(...faults: RegExp[]): void {
    this.#expected = [...this.#expected, ...faults]
  }

  async goto(path: string): Promise<void> {
    await this.page.goto(this.origin + path)
  }

  close(): Promise<void> {
    return this.#context.close()
  }

  #watch(): void {
    this.#context.on('console', (message) => {
      if (message.type() === 'error')
        this.#faults.push(`console: ${message.text()} ${message.location().url}`)
    })
    this.#context.on('weberror', (error) => this.#faults.push(`uncaught: ${String(error.error())}`))
    this.#context.on('request', (request) => {
      const url = new URL(request.url())
      // These URLs cause no network request.
      if (url.origin !== this.origin && !['data:', 'blob:', 'about:'].includes(url.protocol))
        this.#faults.push(`request to elsewhere: ${request.url()}`)
    })
  }
}

const reportViolations = `addEventListener('securitypolicyviolation', (event) =>
  console.error('policy violated: ' + event.violatedDirective + ' ' + event.blockedURI))`

/** Matches the 401 response to the console's check for an existing login. */
export const notLoggedIn = /status of 401.*\/api\/v2\/me$/
