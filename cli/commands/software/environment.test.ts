import os from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { serve } from '../../../agent/http/testing/served.ts'
import { runCli } from '../../testing/run-cli.ts'

test('the CLI creates, updates and shares a job environment, and uses it as the default', async () => {
  const served = await serve()
  onTestFinished(() => served.close())
  served.world.addUser('ben')
  const env = {
    SUBMARINE_ADDRESS: served.origin,
    SUBMARINE_TOKEN: served.world.logIn(),
    SUBMARINE_CONFIG: path.join(os.tmpdir(), 'no-such-directory', 'config.json'),
  }
  async function cli(line: string): Promise<string> {
    const { stdout, stderr } = await runCli(line.split(' '), { env, cwd: os.tmpdir() })
    return stdout + stderr
  }
  async function imageOf(options: string) {
    const id = (await cli(`run --no-upload --detach ${options}-- python train.py`)).trim()
    return served.world.log.state.workloads.get(id)?.spec.roles['worker']?.image
  }
  expect(await cli('environment set torch')).toContain('needs a container image')
  await cli('environment set torch --image torch:1 --vm-image ami-1')
  expect(await cli('environment set torch --image torch:2')).toMatch(/admin\/torch +torch:2 +- +2 /)
  expect(await cli('environment get torch -o json')).toContain('"vm-image": "ami-1"')
  expect(await cli('environment versions torch')).toMatch(/torch:2 +- +2 .*\n.*torch:1 +- +1 /)
  expect(await cli('environment default torch')).toMatch(/Your default +admin\/torch/)
  expect([await imageOf(''), await imageOf('--environment torch@1 ')]).toEqual(['torch:2', 'torch:1'])
  expect(await cli('run --no-upload --environment nope -- true')).toContain('Environment nope not found.')
  expect(await cli('environment share torch --with user:ben')).toContain('user:ben (read)')
})
