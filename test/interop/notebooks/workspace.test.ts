// A project on a laptop and in a session, whose image has no git.
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { findNode } from '../../../cli/pinned-node.js'
import { password } from '../../cluster/lab.ts'
import { launch } from '../../e2e/browser.ts'
import { LoginPage } from '../../e2e/pages/login.ts'
import { cliEntry } from '../../setup/cli-entry.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { presetPack } from '../environments/packs.ts'
import { exec } from '../serving/cluster.ts'
import { buildPythonImage, pythonImage } from '../serving/programs.ts'
import { Hosts } from '../training/hosts.ts'
import { LabPage } from './lab-page.ts'

const options = {
  ...allOf(needs.engine, needs.chromium, commands('micromamba', 'git', 'ssh')),
  timeout: 1_800_000,
}

test(
  'retains the edits and commits of a session, and applies those of the laptop',
  options,
  async ({ onTestFinished }) => {
    const pack = await presetPack('jupyterlab')
    const hosts = await Hosts.start(1, { share: ['2', '12Gi'] })
    onTestFinished(() => hosts.stop())
    await buildPythonImage(hosts.machine('gpu-1').engine.docker, '/usr/bin')
    await hosts.cli(['environment', 'import', pack])
    await hosts.cli(['environment', 'settings', '--jupyterlab', 'admin/jupyterlab'])
    await hosts.cli(['volume', 'set', 'corpus'])
    const cwd = path.join(hosts.directory, 'project')
    await mkdir(cwd)
    const cli = `${findNode()} ${cliEntry}`
    const env = { ...process.env, ...hosts.env, GIT_SSH_COMMAND: `${cli} ssh`, GIT_SSH_VARIANT: 'simple' }
    const laptop = (script: string) => exec('sh', ['-ec', `exec </dev/null; ${script}`], { cwd, env })
    const session = async (script: string) => (await laptop(`${cli} exec lab -- sh -ec '${script}'`)).stdout
    const start = `${cli} notebook start lab`
    const withCode = `${start} --volume corpus:data --image ${pythonImage} --code .`

    await laptop(`git init -qb main; git config user.name Ana; git config user.email ana@example.org
    echo 1 | tee model.py >train.py; git add .; git commit -qm first; ${withCode}`)
    await session(`git switch -qc idea; echo 2 >train.py; git commit -qam idea; git switch -q main
    echo session >model.py; echo text >data/text`)
    const { stderr } = await laptop(
      `echo laptop | tee model.py >train.py; ${cli} notebook stop lab; ${withCode}`,
    )
    expect(stderr).toContain('the uploaded one is model.upload.py')
    await laptop(`${cli} notebook stop lab; ${start}`)
    const read = 'for f in model.py model.upload.py train.py data/text; do read l <$f; echo $l; done'
    expect(await session(read)).toBe('session\nlaptop\nlaptop\ntext\n')
    const { stdout } = await laptop(
      'git fetch -q lab.submarine:/code idea:idea; git log --format="%an %s" idea',
    )
    expect(stdout).toBe('Ana idea\nAna first\n')

    // A result that only passed through the laptop is listed when an upload deletes it, and can be restored later.
    await session('echo weights >best.pt')
    await laptop(`echo weights >best.pt; ${cli} notebook stop lab; ${withCode}`)
    const deleting = await laptop(`rm best.pt; ${cli} notebook stop lab; ${withCode}`)
    expect(deleting.stderr).toContain('The upload deleted best.pt.')
    const detached = await laptop(`echo 5 >train.py; ${cli} notebook stop lab; ${withCode} --detach`)
    expect(detached.stderr).toMatch(/The upload replaces .*: train\.py\./)
    await laptop(`${cli} notebook open lab`)
    for (const printed of [deleting.stderr, detached.stderr])
      await laptop(`${cli} ${/`submarine (exec .*?)`/.exec(printed)?.[1]}`)
    expect(await session('cat best.pt train.py')).toBe('weights\nlaptop\n')

    // A deletion in JupyterLab frees the space, also for a whole directory. A link's target stays.
    await session('mkdir -p old/run; echo 1 | tee old/run/a.pt >b.pt; ln -s data link')
    const browser = await launch(process.env)
    onTestFinished(() => browser.close())
    const baseURL = `https://${hosts.machine('gpu-1').host.address}:7460`
    const page = await browser.newPage({ ignoreHTTPSErrors: true, baseURL })
    page.setDefaultTimeout(120_000)
    await page.goto((await laptop(`${cli} notebook open lab`)).stdout.trim())
    const lab = new LabPage(page)
    await lab.notice('The upload replaced train.py.')
    for (const name of ['old', 'b.pt', 'link']) await lab.api('DELETE', `contents/${name}`)
    const left =
      'for f in old b.pt link data/text .Trash* ~/.local/share/Trash; do [ ! -e $f ] || echo $f; done'
    expect(await session(left)).toBe('data/text\n')

    // The console names ignored files, which stay in the workspace, and lists the deleted ones.
    await session('mkdir -p ~/.local/share/Trash/files/old')
    await laptop(`echo 1 | tee a.csv >gone; ${cli} notebook stop lab; ${withCode}`)
    await laptop(`rm gone; echo '*.csv' >.gitignore; ${cli} notebook stop lab`)
    await page.goto('/notebooks')
    await new LoginPage(page).logIn('admin', password)
    await page.getByRole('button', { name: 'Start session' }).click()
    const dialog = page.getByRole('dialog')
    await dialog.getByLabel('Name', { exact: true }).fill('lab')
    await dialog.getByRole('button', { name: 'More options' }).click()
    await dialog.getByRole('checkbox', { name: /directory/ }).check()
    await dialog.locator('input[webkitdirectory]').setInputFiles(cwd)
    await dialog.getByText('Not uploaded (ignored): a.csv.').waitFor()
    const tab = page.context().waitForEvent('page')
    await dialog.getByRole('button', { name: 'Start session' }).click()
    await (await tab).close()
    await page.getByText('The upload deleted gone.').waitFor()
    await page.getByText('submarine exec lab -- restore-files ses-').waitFor()
    await page.goto((await laptop(`${cli} notebook open lab`)).stdout.trim())
    await lab.notice('Files that you deleted earlier still use space.')

    // The session's login survives a restart of the agent, and is in neither the container's spec nor a volume.
    await session('submarine run --name from-session -- true')
    await hosts.killAgent('gpu-1')
    hosts.restartAgent('gpu-1')
    await expect
      .poll(() => session('submarine ps --all'), { timeout: 120_000, interval: 500 })
      .toContain('from-session')
    const login = await session('cat $SUBMARINE_LOGIN_FILE')
    const { docker } = hosts.machine('gpu-1').engine
    const [container] = await docker.listContainers({ filters: { name: ['sdc-ses-'] } })
    expect(JSON.stringify(await docker.getContainer(container?.Id ?? '').inspect())).not.toContain(
      login.trim(),
    )
    const volumes = path.join(hosts.directory, 'gpu-1/agent/tasks/.volumes')
    await expect(exec('grep', ['-rlF', login.trim(), volumes])).rejects.toMatchObject({ code: 1 })
  },
)
