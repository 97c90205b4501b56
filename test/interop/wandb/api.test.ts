// project/read_back.py has the logged values and the checks.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { allVersions, wandbBin } from './programs.ts'
import { Site } from './site.ts'

const bins = allVersions.map((version) => (needs.engine.skip ? '' : (wandbBin(version) ?? '')))
let site: Site

describe(
  'reading with the wandb client',
  { ...allOf(needs.engine, outside(bins.every(Boolean), 'PyPI')), timeout: 300_000 },
  () => {
    beforeAll(async () => void (site = await Site.start(1, bins)), 300_000)
    afterAll(() => site?.hosts.stop())

    it.for(allVersions)(
      '%s reads the logged values in a job, and outside with a read-only token',
      async (version) => {
        const { hosts } = site
        const name = `read-${version.replaceAll('.', '-')}`
        const script = (mode: string) =>
          `${bins[allVersions.indexOf(version)]}/python read_back.py ${mode} ${name}`
        await site.job(name, `${script('log')}; ${script('read')}`)

        const { token } = await hosts.json<{ token: string }>(
          'account',
          'token',
          'create',
          name,
          '--scope',
          'project:read',
          '--scope',
          'cluster:read',
        )
        const { stdout, stderr } = await runCli(['env'], { env: { ...hosts.env, SUBMARINE_TOKEN: token } })
        expect(stderr).toContain('the variables include your current one')
        await promisify(execFile)('sh', ['-ec', stdout + script('read')], {
          cwd: `${hosts.directory}/code`,
          env: { HOME: hosts.directory, TMPDIR: hosts.directory, PATH: '/usr/bin:/bin' },
        })
      },
    )
  },
)
