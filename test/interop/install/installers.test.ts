// The installers on computers for which the agent has no Node.js. Both run on Linux here.
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import type { CliInstallCommands } from '../../../contract/api/routes/cli.ts'
import { buildCli } from '../../../resources/cli-installer/build.ts'
import { Lab, password } from '../../cluster/lab.ts'
import { installCommands, Laptop } from '../../packaging/laptop.ts'
import { condaEnvironment } from '../../setup/conda.ts'
import { outside } from '../../setup/needs.ts'

const powershell = condaEnvironment('powershell=7')
const ownNode = process.execPath

describe('the CLI installers', outside(!!powershell, 'micromamba and conda-forge'), () => {
  let lab: Lab
  let laptop: Laptop
  let lines: CliInstallCommands

  beforeAll(async () => {
    await buildCli()
    lab = await Lab.start({ agents: 1 })
    lines = await installCommands(`https://127.0.0.1:${lab.agents[0]?.tls}`)
  })
  afterAll(() => lab?.stop())
  beforeEach(async () => void (laptop = await Laptop.create({ keepUser: true })))
  afterEach(() => laptop.remove())

  it("installs the CLI on the system's Node.js, runs an experiment and downloads its files", async () => {
    await laptop.pretendToBeMac()
    await laptop.link('node', ownNode)
    expect(await laptop.run(lines.unix)).toMatchObject({
      code: 0,
      out: expect.not.stringContaining('Downloading'),
    })
    await mkdir(path.join(laptop.home, 'project'))
    await writeFile(
      path.join(laptop.home, 'project/train.sh'),
      'echo training; echo 42 > $SUBMARINE_OUTPUT/model',
    )
    const ran = await laptop.run(
      [
        'PATH=~/.local/bin:$PATH && cd project',
        `echo '${password}' | submarine login --user admin --password-stdin`,
        'submarine run --cpu 0.1 --memory 64Mi -- sh train.sh',
        'submarine experiment download project --to ../results',
      ].join(' && '),
    )
    expect(ran).toMatchObject({ code: 0, out: expect.stringContaining('training\n') })
    expect(await readFile(path.join(laptop.home, 'results/model'), 'utf8')).toBe('42\n')
  })

  it('installs the CLI with PowerShell, and rejects a missing or outdated Node.js', async () => {
    Object.assign(laptop.env, { LOCALAPPDATA: laptop.home, POWERSHELL_TELEMETRY_OPTOUT: '1' })
    await laptop.link('dirname', '/usr/bin/dirname')
    await laptop.link('curl.exe', '/usr/bin/curl')
    const pwsh = (line: string) => laptop.run(line, [`${powershell}/bin/pwsh`, '-NoProfile', '-Command'])
    expect(await pwsh(lines.windows)).toMatchObject({
      code: 1,
      out: expect.stringContaining('The CLI needs Node.js'),
    })
    await laptop.script('node', 'echo v24.21.0')
    expect(await pwsh(lines.windows)).toMatchObject({ code: 1, out: expect.stringContaining('v24.21.0') })

    await laptop.script('node', `exec '${ownNode}' "$@"`)
    expect(await pwsh(lines.windows)).toMatchObject({
      code: 0,
      out: expect.stringContaining('To add it permanently'),
    })
    const login = `echo '${password}' | node Programs/submarine/submarine.mjs login --user admin --password-stdin`
    expect(await laptop.run(login)).toMatchObject({ code: 0 })
  })
})
