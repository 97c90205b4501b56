import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import manifest from '../../../package.json' with { type: 'json' }
import { condaEnvironment } from '../../setup/conda.ts'
import { commands } from '../../setup/needs.ts'

const workflow = readFileSync('.github/workflows/ci.yml', 'utf8')

it(
  'finds no actionlint or ShellCheck error in the CI workflow',
  { ...commands('micromamba'), timeout: 600_000 },
  () => {
    const bin = `${condaEnvironment('actionlint=1.7.12', 'shellcheck=0.11.0')}/bin`
    const lint = (input: string) =>
      spawnSync(`${bin}/actionlint`, ['-shellcheck', `${bin}/shellcheck`, '-'], { input, encoding: 'utf8' })
    expect(lint(workflow)).toMatchObject({ status: 0, stdout: '' })
    // actionlint passes if it cannot find ShellCheck.
    expect(lint(workflow.replace('run: npm ci', 'run: npm ci $UNQUOTED')).stdout).toContain('SC2086')
  },
)

it('fails the start of a packaged app if its program exits', () => {
  expect(workflow).toContain('test/electron/starts.js /usr/bin/submarine-console')
  const result = spawnSync(process.execPath, ['test/electron/starts.js', '/bin/true'], { encoding: 'utf8' })
  expect(result).toMatchObject({ status: 1, stderr: expect.stringContaining('The app exited with 0.') })
})

it.each([
  [
    'a tag of another version',
    { GITHUB_REF_NAME: 'v0.0.1', RELEASE_KEY: 'key' },
    'but package.json has version',
  ],
  ['no release key', { GITHUB_REF_NAME: `v${manifest.version}`, RELEASE_KEY: '' }, 'RELEASE_KEY is not set'],
])('builds no release with %s', (_, env, error) => {
  const result = spawnSync('.ci/signed', ['package:agent'], {
    env: { ...process.env, ...env },
    encoding: 'utf8',
  })
  expect(result).toMatchObject({ status: 1, stderr: expect.stringContaining(error) })
})
