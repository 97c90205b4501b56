// Usage: node test/electron/starts.js PROGRAM
// Starts a packaged app once, on any system, and fails unless its window shows the first page. The workflow runs this.
import { spawn } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { chromium } from 'playwright'

const home = mkdtempSync(path.join(tmpdir(), 'submarine-start-'))
const app = spawn(process.argv[2], ['--remote-debugging-port=0', `--user-data-dir=${home}`], {
  stdio: ['ignore', 'inherit', 'pipe'],
})
try {
  const address = await new Promise((resolve, reject) => {
    createInterface({ input: app.stderr }).on('line', (line) => {
      console.error(line)
      if (line.startsWith('DevTools listening on ')) resolve(line.split(' ').at(-1))
    })
    app
      .on('error', reject)
      .on('exit', (code, signal) => reject(new Error(`The app exited with ${signal ?? code}.`)))
    setTimeout(() => reject(new Error('The app did not start within two minutes.')), 120_000).unref()
  })
  const browser = await chromium.connectOverCDP(address)
  const [context] = browser.contexts()
  const page = context.pages()[0] ?? (await context.waitForEvent('page'))
  await page.getByRole('link', { name: 'Choose nodes' }).waitFor({ timeout: 120_000 })
  console.log('The app has started.')
  await browser.close()
} finally {
  app.kill('SIGKILL')
  app.stderr.destroy()
}
