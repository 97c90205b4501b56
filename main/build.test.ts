import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { spawnSync } from 'node:child_process'
import { isBuiltin } from 'node:module'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { buildDesktop } from './build.js'
import { crashAdvice, findElectron, howToGetElectron, whyNotRunnable } from './electron-binary.js'

let dir: string
beforeAll(async () => {
  dir = await mkdtemp(path.join(os.tmpdir(), 'submarine-build-'))
  await buildDesktop(path.join(dir, 'out'))
})
afterAll(() => rm(dir, { recursive: true, force: true }))

/** Returns the modules that a bundle imports at run time. */
async function imports(file: string): Promise<string[]> {
  const code = await readFile(path.join(dir, 'out', file), 'utf8')
  // Skip lines that start with a star, because comments in bundled packages also mention imports.
  const found = code.matchAll(
    /^(?!\s*\*).*?\b(?:__)?require\(\s*["']([^"']+)["']|^import\b[^"']*["']([^"']+)["']/gm,
  )
  return [...new Set([...found].map((m) => m[1] ?? m[2] ?? ''))]
}

describe('the built app', () => {
  it('builds the Electron preload script as one CommonJS file that imports only electron', async () => {
    expect(await imports('preload.cjs')).toEqual(['electron'])
    const code = await readFile(path.join(dir, 'out/preload.cjs'), 'utf8')
    expect(code).not.toMatch(/^(import|export) /m)
    expect(code.length).toBeLessThan(10_000)
    expect(code.match(/exposeInMainWorld/g)).toHaveLength(1)
  })

  it('the Electron preload script exposes only the desktop API, not ipcRenderer', async () => {
    const code = await readFile(path.join(dir, 'out/preload.cjs'), 'utf8')
    const exposed: [string, Record<string, (argument: unknown) => unknown>][] = []
    const invoked: unknown[] = []
    // A double of the sandbox's `require`, as Electron gives it to a preload.
    const electron = {
      contextBridge: { exposeInMainWorld: (...args: (typeof exposed)[number]) => exposed.push(args) },
      ipcRenderer: { invoke: (...args: unknown[]) => invoked.push(args) },
    }
    // oxlint-disable-next-line typescript/no-implied-eval -- the way a preload is loaded
    ;(new Function('require', code) as (require: unknown) => void)((name: string) => {
      if (name === 'electron') return electron
      throw new Error(`the sandbox has no ${name}`)
    })
    expect(exposed.map(([name]) => name)).toEqual(['desktop'])
    exposed[0]?.[1]['connections.list']?.({})
    expect(invoked).toEqual([['connections.list', {}]])
  })

  it("the desktop app's main bundle imports only electron and Node.js built-ins", async () => {
    const rest = (await imports('index.js')).filter((name) => !isBuiltin(name))
    expect(rest).toEqual(['electron'])
    const check = spawnSync(process.execPath, ['--check', path.join(dir, 'out/index.js')])
    expect(check.status).toBe(0)
    const built = await readdir(path.join(dir, 'out'))
    expect(built.toSorted()).toEqual(['index.js', 'preload.cjs', 'tray.png'])
  })
})

describe('Electron’s binary', () => {
  it('uses the Electron binary from npm unless another directory is configured', async () => {
    const modules = path.join(dir, 'modules')
    const dist = path.join(dir, 'dist')
    expect(findElectron({}, modules, 'linux')).toBeUndefined()
    expect(howToGetElectron).toContain('ELECTRON_OVERRIDE_DIST_PATH')
    await mkdir(path.join(modules, 'electron/dist'), { recursive: true })
    await mkdir(dist)
    await writeFile(path.join(modules, 'electron/dist/electron'), '')
    expect(findElectron({}, modules, 'linux')).toBe(path.join(modules, 'electron/dist/electron'))
    expect(findElectron({ ELECTRON_OVERRIDE_DIST_PATH: dist }, modules, 'linux')).toBeUndefined()
    await writeFile(path.join(dist, 'electron'), '')
    expect(findElectron({ ELECTRON_OVERRIDE_DIST_PATH: dist }, modules, 'linux')).toBe(
      path.join(dist, 'electron'),
    )
  })
})

describe('starting the desktop app from source', () => {
  it('refuses to start on Linux as root or without a display', () => {
    expect(whyNotRunnable({ DISPLAY: ':0' }, 'linux', 0)).toContain('as root')
    expect(whyNotRunnable({}, 'linux', 1000)).toContain('DISPLAY')
    expect(whyNotRunnable({ WAYLAND_DISPLAY: 'wayland-0' }, 'linux', 1000)).toBeUndefined()
    expect(whyNotRunnable({}, 'darwin', 501)).toBeUndefined()
  })

  it('says how to repair the sandbox if Electron aborts and its helper is not setuid', async () => {
    const electron = path.join(dir, 'electron')
    await writeFile(path.join(dir, 'chrome-sandbox'), '', { mode: 0o755 })
    expect(crashAdvice(electron, null, 'SIGTRAP')).toContain(`sudo chmod 4755 '${dir}/chrome-sandbox'`)
    expect(crashAdvice(electron, 1, null)).toBe('Electron exited with code 1. See the lines above.')
  })
})

describe('electron-builder.yml', () => {
  it('the packaged desktop app has only build output, with unsafe Electron features disabled', async () => {
    const root = path.join(import.meta.dirname, '..')
    const config = parse(await readFile(path.join(root, 'electron-builder.yml'), 'utf8')) as Record<
      string,
      unknown
    >
    expect(config).toMatchObject({
      files: ['package.json', 'main/out/**', 'renderer/dist/**', '!node_modules/**'],
      asar: true,
      publish: null,
      npmRebuild: false,
      mac: { extendInfo: { NSLocalNetworkUsageDescription: expect.any(String) } },
      electronFuses: {
        runAsNode: false,
        enableNodeOptionsEnvironmentVariable: false,
        enableNodeCliInspectArguments: false,
        enableCookieEncryption: true,
        onlyLoadAppFromAsar: true,
        enableEmbeddedAsarIntegrityValidation: true,
        grantFileProtocolExtraPrivileges: false,
      },
    })
    const { version } = JSON.parse(
      await readFile(path.join(root, 'node_modules/electron/package.json'), 'utf8'),
    ) as { version: string }
    expect(config.electronVersion).toBe(version)
  })
})
