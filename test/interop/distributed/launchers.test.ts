// Real DeepSpeed, Accelerate and huggingface_hub, on two hosts with their own engines.
import { execFileSync } from 'node:child_process'
import { cp, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { condaEnvironment } from '../../setup/conda.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { Hosts } from '../training/hosts.ts'

const prefix = needs.engine.skip ? undefined : condaEnvironment('pytorch-cpu=2.14.1', 'pip')
const requirements = allOf(needs.engine, outside(!!prefix, 'micromamba and conda-forge'))

describe('launchers on two nodes', { ...requirements, timeout: 300_000 }, () => {
  let hosts: Hosts
  let project: string

  beforeAll(async () => {
    // The DeepSpeed of conda-forge is too old for this PyTorch.
    execFileSync(`${prefix}/bin/python`, [
      '-m',
      'pip',
      'install',
      '-q',
      '--root-user-action=ignore',
      'deepspeed==0.20.4',
      'accelerate==1.16.0',
    ])
    hosts = await Hosts.start(2, { share: ['4', '6Gi'], loopbackNames: true })
    await hosts.cli(
      ['admin', 'policy', 'set', '-'],
      JSON.stringify({ mounts: [{ path: prefix, for: ['*'] }] }),
    )
    project = path.join(hosts.directory, 'project')
    await cp(path.join(import.meta.dirname, 'project'), project, { recursive: true })
  }, 600_000)
  afterAll(() => hosts?.stop())

  async function run(options: string[], command: string[]) {
    const common = [
      '--cpu',
      '1',
      '--memory',
      '2Gi',
      '--mount',
      `${prefix}`,
      '--env',
      `PATH=${prefix}/bin:/usr/bin:/bin`,
    ]
    const { code, stdout, stderr } = await runCli(['run', ...common, ...options, '--', ...command], {
      env: hosts.env,
      cwd: project,
    })
    return { code, output: stdout + stderr }
  }
  const onTwoNodes = (command: string[]) => run(['--nodes', '2'], command)

  function expectOneGroup({ code, output }: Awaited<ReturnType<typeof run>>): void {
    expect(code, output).toBe(0)
    expect(output).toMatch(/Succeeded on gpu-\d, .*; gpu-\d/)
    // The ranks start with different weights and data, so they agree only as one group.
    const weights = [...output.matchAll(/rank \d of 2 weights (\S+)/g)].map(([, sum]) => sum)
    expect(weights, output).toEqual([weights[0], weights[0] ?? 'missing'])
  }

  it.each([
    'deepspeed with_deepspeed.py',
    'accelerate launch --num_machines 2 with_accelerate.py',
    'accelerate launch --multi_gpu --num_processes 2 with_accelerate.py',
  ])('refuses `%s`, and prints a command whose world size is 2', async (command) => {
    const refused = await onTwoNodes(command.split(' '))
    const [, printed] = /Use this command.*:\n(.*)/.exec(refused.output) ?? []
    expect([refused.code, printed], refused.output).toEqual([2, expect.any(String)])
    const words = execFileSync('sh', ['-c', `printf '%s\\n' ${printed}`], { encoding: 'utf8' })
    expectOneGroup(await onTwoNodes(words.trimEnd().split('\n')))
  })

  it('joins the processes of Accelerate without its launcher', async () => {
    expectOneGroup(await onTwoNodes(['python', 'with_accelerate.py']))
  })

  it.each([
    'deepspeed --num_gpus 1',
    'accelerate launch',
    'torchrun --standalone',
    'torchrun --nnodes 1 --node_rank 0 --master_addr localhost',
  ])('fails a job whose Python code starts `%s`', async (launcher) => {
    const script = `import subprocess\nsubprocess.run("${launcher} with_accelerate.py".split(), check=True)\n`
    await writeFile(path.join(project, 'launch.py'), script)
    const { code, output } = await onTwoNodes(['python', 'launch.py'])
    expect(code, output).toBe(1)
    expect(output).toMatch(/Failed on .*would have trained separately/)
    expect(output).not.toContain('weights')
  })

  it("keeps Hugging Face's login in the home volume, and nowhere else", async () => {
    const python = (node: string, home: string, code: string) =>
      run(
        ['--constraint', `node = ${node}`, home],
        ['python', '-c', `import getpass, huggingface_hub as hub; ${code}`],
      )
    // `login` would ask the hub about the token, and then writes it to this path.
    const save = `import pathlib, huggingface_hub.constants as c; p = pathlib.Path(c.HF_TOKEN_PATH); p.parent.mkdir(parents=True); p.write_text("hf_a")`
    const show = 'print(getpass.getuser(), "has", hub.get_token())'
    expect((await python('gpu-1', '--home', save)).output).toMatch(/Succeeded.*\nNo output files were saved/)
    expect((await python('gpu-2', '--home', show)).output).toContain('admin has hf_a')
    expect((await python('gpu-1', '--no-home', show)).output).toContain('admin has None')
  })
})
