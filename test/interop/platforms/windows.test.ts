// The installed CLI on Node.js for Windows, under Wine. Every command goes through cmd.exe and submarine.cmd.
import { hash, randomBytes } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { baseImageTag, loadBaseImage } from '../../../agent/kinds/images/base-image.ts'
import { eventually, Lab, password } from '../../cluster/lab.ts'
import { startEngine } from '../../docker/engine.ts'
import { installCommands } from '../../packaging/laptop.ts'
import { condaEnvironment } from '../../setup/conda.ts'
import { allOf, commands, needs, outside } from '../../setup/needs.ts'
import { profile, Wine } from './wine.ts'

const powershell = condaEnvironment('powershell=7')
const project = 'D:\\My Work\\实验 (1)'
const run = 'run --cpu 0.1 --memory 256Mi'
/** In Windows PowerShell 5.1, `>` writes UTF-16 (pre-commit/pre-commit#2094). */
const redirected = (...lines: string[]) => Buffer.from(`\ufeff${lines.join('\r\n')}\r\n`, 'utf16le')
const idIn = (out: string) => /"id": "(.*?)"/.exec(out)?.[1] ?? expect.unreachable(out)

const long = `${'learning-rate=0.001,'.repeat(5)}seed=1/`.repeat(3) + 'model.pt'
/** Names in a task, by their names on Windows. Colons come from wandb/wandb#1143 and actions/upload-artifact#85. */
const names = {
  'checkpoint%3Av1/model.pt': 'checkpoint:v1/model.pt',
  '28May-08%3A53AM.log': '28May-08:53AM.log',
  '%22why%22%3F %3Ca%7Cb%3E%2A.png': '"why"? <a|b>*.png',
  '%61ux.py': 'aux.py',
  'etc%2E': 'etc.',
  '..%5Cescaped': '..\\escaped',
  'result.txt%0D': 'result.txt\r',
  '结果 100%.txt': '结果 100%.txt',
  [long]: long,
}
const writeOutputs = `
save() { mkdir -p "$(dirname "$1")"; printf %s "$2" > "$1"; }
${Object.values(names)
  .map((name) => `save 'names/${name}' '${name}'`)
  .join('\n')}
save cases/Model upper; save cases/model lower
save steps/100/best.pt weights; ln -s 100 steps/latest
save locked/config "$1"; chmod 444 locked/config
echo written; sleep "$2"`

const programs = allOf(needs.engine, commands('apt-get'), outside(!!powershell, 'micromamba and conda-forge'))

describe('the CLI under Wine', programs, () => {
  const cleanup = new AsyncDisposableStack()
  let lab: Lab
  let wine: Wine

  const submarine = (line: string, directory = project) => wine.run(directory, `submarine ${line}`)
  async function ok(line: string, directory?: string): Promise<string> {
    const { code, out } = await submarine(line, directory)
    expect(code, `${line}\n${out}`).toBe(0)
    expect(out).not.toContain('saved outputs instead')
    return out
  }

  beforeAll(async () => {
    wine = await Wine.start(cleanup)
    const root = cleanup.adopt(await mkdtemp('/tmp/w-'), (at) => rm(at, { recursive: true, force: true }))
    const engine = cleanup.adopt(await startEngine({ root: `${root}/a` }), (one) => one.stop())
    await loadBaseImage(engine.docker)
    const docker = { socket: engine.socket, image: baseImageTag }
    lab = cleanup.adopt(await Lab.start({ agents: 1, docker }), (one) => one.stop())
    const { windows } = await installCommands(`https://127.0.0.1:${lab.agents[0]?.tls}`)
    const installed = await wine.install(`${powershell}/bin/pwsh`, windows)
    expect(installed.code, installed.out).toBe(0)
    const login = await wine.run(profile, 'submarine login --user admin --password-stdin', `${password}\r\n`)
    expect(login.code, login.out).toBe(0)
    await wine.write(project, {
      'outputs.sh': writeOutputs,
      'my scripts\\train.sh': '#!/bin/sh\ncat "$1"; exit 7\n',
      'configs\\größe 1.yaml': 'rate: 0.1\r\n',
    })
    const running = idIn(await ok(`${run} --name running -d -o json -- sh outputs.sh running 3600`))
    await ok(`${run} --name finished -- sh outputs.sh finished 0`)
    await eventually('the files are written', async () => (await lab.logOf(running)).includes('written'))
  }, 900_000)
  afterAll(() => cleanup.disposeAsync())

  it("saves the login in the user's profile, and refuses to upload the profile", async () => {
    expect((await wine.run(profile, 'node -p process.platform')).out).toBe('win32\n')
    expect(String(await wine.read(`${profile}\\.config\\submarine\\config.json`))).toContain('"admin"')
    expect((await submarine(`${run} -- ls`, profile)).out).toContain('your home directory')
  })

  it('runs a script that has no executable bit by its Windows path, and returns its exit code', async () => {
    expect(
      await submarine(`${run} -- ".\\my scripts\\train.sh" "${project}\\configs\\größe 1.yaml"`),
    ).toEqual({
      code: 7,
      out: expect.stringContaining('rate: 0.1'),
    })
  })

  it('refuses a script with CRLF', async () => {
    await wine.write('D:\\crlf', { 'job.sh': '#!/bin/sh\r\necho 1 > result.txt\r\n' })
    const out = expect.stringContaining('job.sh has Windows line endings')
    expect(await submarine(`${run} -- .\\job.sh`, 'D:\\crlf')).toEqual({ code: 2, out })
    expect(await submarine(`${run} -- sh job.sh`, 'D:\\crlf')).toEqual({ code: 2, out })
  })

  it('obeys ignore files with CRLF and in UTF-16', async () => {
    await wine.write('D:\\ignoring', {
      '.submarineignore': redirected('data/patients/'),
      '.gitignore': '*.pt\r\n',
      'data\\patients\\1.csv': '',
      'data\\old.pt': '',
      'data\\public.csv': '',
    })
    const out = await ok(`${run} -- ls -R data`, 'D:\\ignoring')
    expect(out.match(/^\w+\.(csv|pt)$/gm)).toEqual(['public.csv'])
  })

  it('submits a spec in UTF-16 from another drive', async () => {
    await wine.write(profile, {
      'job.yaml': redirected(
        'name: spec',
        'resources: cpu=0.1,memory=64Mi',
        'command: |',
        '  cd /',
        '  echo größe',
      ),
    })
    const id = idIn(await ok(`experiment submit -o json -f "${profile}\\job.yaml"`))
    await lab.ended(id)
    expect(await lab.logOf(id)).toEqual(['größe'])
  })

  it('uploads a large file, and downloads it to another drive once', async () => {
    const data = randomBytes(40 * 1024 ** 2)
    await wine.write('D:\\large', { data })
    await ok(`${run} --name large -- cp data model.pt`, 'D:\\large')
    const download = `experiment download large --to "${profile}\\My Results"`
    await ok(download)
    expect(hash('sha256', await wine.read(`${profile}\\My Results\\model.pt`))).toBe(hash('sha256', data))
    expect(await ok(download)).toContain('1 already up to date')
  })

  // kubernetes/kubernetes#101985
  it('copies a directory with a drive letter into a task', async () => {
    await ok(`cp "${project}\\configs" running:configs\\new`)
    expect(await ok('exec running -- cat "configs/new/größe 1.yaml"')).toBe('rate: 0.1\r\n')
  })

  describe.each(['running', 'finished'])('cp from a %s job', (job) => {
    // kubernetes/kubernetes#77310 and #110120
    it.each([
      [`d:/log/${job}`, `D:\\log\\${job}`],
      [`\\Temp\\${job}`, `D:\\Temp\\${job}`],
      [`D:\\${job}.pt`, `D:\\${job}.pt`],
    ])('copies a file to %s', async (given, file) => {
      await ok(`cp ${job}:steps/100/best.pt ${given}`)
      expect(String(await wine.read(file))).toBe('weights')
    })

    it('escapes the names that Windows forbids, and writes paths of over 260 characters', async () => {
      await ok(`cp ${job}:names C:\\${job}\\all`)
      expect(await wine.texts(`C:\\${job}\\all`)).toEqual(names)
    })

    it('escapes the name of the copied directory itself', async () => {
      await ok(`cp ${job}:names\\checkpoint:v1 C:\\${job}\\one\\`)
      expect(Object.keys(await wine.texts(`C:\\${job}\\one`))).toEqual(['checkpoint%3Av1/model.pt'])
    })

    it('reports two names that differ only in case', async () => {
      expect(await submarine(`cp ${job}:cases C:\\${job}\\cases`)).toEqual({
        code: 1,
        out: expect.stringContaining('as the same name'),
      })
    })

    it('explains a symlink that it cannot create, and saves the files', async () => {
      expect(await submarine(`cp ${job}:steps C:\\${job}\\steps`)).toEqual({
        code: 1,
        out: expect.stringMatching(/latest: .*Developer Mode/),
      })
      expect(await wine.texts(`C:\\${job}\\steps`)).toEqual({ '100/best.pt': 'weights' })
    })

    it('replaces an earlier download of a read-only file', async () => {
      for (const from of [job === 'running' ? 'finished' : 'running', job])
        await ok(`cp ${from}:locked/config C:\\${job}\\locked\\`)
      expect(await wine.texts(`C:\\${job}\\locked`)).toEqual({ config: job })
    })
  })

  it('downloads outputs by a path with backslashes', async () => {
    await ok('experiment download finished .\\steps\\100 --to D:\\part')
    expect(await wine.texts('D:\\part')).toEqual({ 'steps/100/best.pt': 'weights' })
  })

  it('registers a model from a drive, and downloads a file of it', async () => {
    await ok(`model register local --from "${project}"`, profile)
    await ok('model download local "configs\\größe 1.yaml"', profile)
    expect(String(await wine.read(`${profile}\\größe 1.yaml`))).toBe('rate: 0.1\r\n')
  })

  it("escapes a colon in the name of a model's file", async () => {
    await ok('model register trained --from finished/names')
    await ok('model download trained 28May-08:53AM.log', profile)
    expect(String(await wine.read(`${profile}\\28May-08%3A53AM.log`))).toBe('28May-08:53AM.log')
  })
})
