// The tests run in order, because each one fills the mirror further. The image has Python 3.11.
import { stat } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { readMirrorFile, writeMirrorFile } from '../../../cli/mirror/mirror-file.ts'
import { processTerminal } from '../../../cli/terminal.ts'
import type { Mirror } from '../../../contract/mirror/mirror.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { exec } from '../serving/cluster.ts'
import { Site } from './site.ts'

const pinsIn = (text: string) =>
  text
    .match(/[\w-]+==[\w.]+/g)
    ?.filter((pin) => !pin.startsWith('setuptools'))
    .sort()
const lockIn = (output: string) => /^BEGIN\n([^]*)^END/m.exec(output)?.[1] ?? ''
const pyproject = (name: string, date: string) => ({
  'pyproject.toml': `[project]\nname = "p"\nversion = "1"\ndependencies = ["${name}"]\n[tool.uv]\nexclude-newer = "${date}"\n`,
})

describe(
  'older code offline',
  { ...allOf(needs.engine, commands('micromamba', 'debootstrap')), timeout: 600_000 },
  () => {
    const cleanup = new AsyncDisposableStack()
    let site: Site
    let savedLock: string

    const run = (cwd: string, ...options: string[]) =>
      site.job(
        cwd,
        'echo BEGIN; cat /opt/submarine/kernels/project/kernel.lock.yml; echo END',
        undefined,
        options,
      )
    async function lockOf(cwd: string, ...options: string[]): Promise<string> {
      const { code, output } = await run(cwd, ...options)
      expect(code, output).toBe(0)
      return lockIn(output)
    }
    async function onlinePins(cwd: string, python: string, date: string) {
      const args = [
        'pip',
        'compile',
        'requirements.txt',
        `--python-version=${python}`,
        `--exclude-newer=${date}T23:59:59Z`,
      ]
      return pinsIn((await exec(shippedFiles.uv, args, { cwd, env: site.connected })).stdout)
    }

    beforeAll(async () => {
      site = await Site.start(cleanup, 1)
      // An old file has no dates.
      const file = await site.fetch(['six==1.16.0', 'six==1.17.0', 'setuptools==69.0.3', 'wheel==0.42.0'])
      const { requested, files } = await readMirrorFile(processTerminal(), file)
      const undated = new Map([...files].filter(([at]) => !at.endsWith('upload-times.json')))
      await writeMirrorFile(processTerminal(), `${file}.old`, { requested, files: undated })
      await site.import(`${file}.old`)
      await site.import(await site.fetch(['jinja2', 'tabulate==0.8.7', '--python', '3.11']))
    }, 900_000)
    afterAll(() => cleanup.disposeAsync())

    it('gives undated files to a project that sets exclude-newer', async () => {
      expect(await lockOf(await site.directory('undated', pyproject('six>=1.17', '2025-06-01')))).toContain(
        'six==1.17.0',
      )
    })

    it("advises the date of a project's exclude-newer", async () => {
      const cwd = await site.directory('own-date', pyproject('humanize', '2024-02-01'))
      await site.followAdvice((await run(cwd)).output)
      expect(await lockOf(cwd)).toContain('humanize==4.9.0')
    })

    it('refuses undated files with --as-of, until their dates alone are added', async () => {
      const cwd = await site.directory('again', { 'requirements.txt': 'six' })
      const { output } = await run(cwd, '--as-of', '2024-02-01')
      expect(output).toMatch(/needs upload dates.* six\. Add .* again/)
      expect(output).toContain("mirror add -f requirements.txt six --python '<=3.11' --as-of 2024-02-01`")
      await site.hosts.cli(['environment', 'set', 'usual', '--image', 'python:3.11'])
      await site.hosts.cli(['environment', 'default', 'usual'])
      const request = path.join(cwd, '../request.json')
      await site.hosts.cli(['mirror', 'request', '--to', request])
      const file = await site.fetch(['-f', request])
      expect((await stat(file)).size).toBeLessThan(5000)
      await site.import(file)
      expect(await site.misses()).toEqual([])
      expect(pinsIn(await lockOf(cwd, '--as-of', '2024-02-01'))).toEqual(['six==1.16.0'])
    })

    it("installs uv's versions of a day on Python 3.7, after the command of one hint", async () => {
      const cwd = await site.directory('paper', {
        'requirements.txt': 'jinja2\ndocopt\nsix\ntabulate\n-e .\n',
        'setup.py': 'from setuptools import setup\nsetup(name="paper", py_modules=[])',
      })
      await site.followAdvice((await run(cwd, '--as-of', '2020-06-01')).output, cwd)
      savedLock = await lockOf(cwd, '--as-of', '2020-06-01')
      expect(savedLock).toMatch(/setuptools==47\.1\.1[^]*python: "3.7"/)
      const plain = await site.directory('plain', { 'requirements.txt': 'jinja2\ndocopt\nsix\ntabulate\n' })
      expect(pinsIn(savedLock)).toEqual(await onlinePins(plain, '3.7', '2020-06-01'))
    })

    it("warns that the mirror may lack a day's version, and uses it once it is added", async () => {
      const cwd = await site.directory('later', { 'requirements.txt': 'tabulate' })
      const options = ['--python', '3.11', '--as-of', '2024-02-01']
      const { output } = await run(cwd, ...options)
      expect(output).toContain('tabulate==0.8.7')
      expect(output).toContain(`mirror add -f requirements.txt ${options.join(' ')}`)
      await site.import(await site.fetch(['-f', 'requirements.txt', ...options], {}, cwd))
      expect(await lockOf(cwd, ...options)).toContain('tabulate==0.9.0')
    })

    it('chooses the same Python for old pins as the build', async () => {
      const cwd = await site.directory('pins', { 'requirements.txt': 'numpy==1.21\njinja2\n' })
      await site.import(await site.fetch(['-f', 'requirements.txt'], {}, cwd))
      expect(await lockOf(cwd)).toMatch(/numpy==1\.21\.0[^]*setuptools==[^]*python: "3.9"/)
    })

    it('fills an empty mirror from a saved lock', async () => {
      for (const { id } of (await site.hosts.json<Mirror>('mirror')).imports)
        await site.hosts.cli(['mirror', 'delete', id])
      const cwd = await site.directory('saved', { 'kernel.lock.yml': savedLock })
      await site.import(await site.fetch(['-f', 'kernel.lock.yml'], {}, cwd))
      expect(await lockOf(cwd, '--kernel', 'kernel.lock.yml')).toBe(savedLock)
    })
  },
)
