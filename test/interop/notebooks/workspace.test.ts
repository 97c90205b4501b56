// A project on a laptop and in a session, whose image has no git.
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { findNode } from '../../../cli/node24.js'
import { cliEntry } from '../../setup/cli-entry.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { presetPack } from '../environments/packs.ts'
import { exec } from '../serving/cluster.ts'
import { buildPythonImage, pythonImage } from '../serving/programs.ts'
import { Hosts } from '../training/hosts.ts'

const options = { ...allOf(needs.engine, commands('micromamba', 'git', 'ssh')), timeout: 1_800_000 }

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
