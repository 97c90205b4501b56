import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { debianImage } from '../../setup/debian-image.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { type Site, startSite } from './site.ts'

const suite = { ...allOf(needs.engine, commands('micromamba', 'debootstrap', 'git')), timeout: 600_000 }
const cleanup = new AsyncDisposableStack()
let site: Site

beforeAll(async () => void (site = await startSite(cleanup)), 1_200_000)
afterAll(() => cleanup.disposeAsync())

const files = {
  'requirements.txt': 'iniconfig\n',
  'train.py': 'import iniconfig, sys\nprint(*sys.argv[1:])\n',
}
const run = ['run', '--image', debianImage]

describe('job scripts', suite, () => {
  it('runs an array in a login shell with its packages, and refuses a GPU that no node has', async () => {
    const script = `#!/bin/bash -l
#SBATCH --job-name="my seeds" --partition=long
#SBATCH --gres=gpu:1
#SBATCH --array=1-3
set -eu
source ~/.bashrc
cd "$SLURM_SUBMIT_DIR"
python train.py "$SLURM_ARRAY_TASK_ID" $((SLURM_JOB_ID - SLURM_ARRAY_JOB_ID)) "$SLURM_JOB_NAME"
`
    const project = await site.debian.create({ files: { ...files, 'job.sh': script } })
    const refused = await site.debian.attempt(project, ...run, '--', './job.sh')
    expect(refused.stderr).toMatch(/Unschedulable.*--gpu 1 \(line 3\)/s)
    const { stdout, stderr } = await site.debian.cli(project, ...run, '--gpu', '0', '--', './job.sh')
    expect(stdout.match(/\d \d my-seeds/g)?.sort()).toEqual(['1 1 my-seeds', '2 2 my-seeds', '3 3 my-seeds'])
    expect(stderr).toContain('no effect: --partition (line 2)')
  })

  it('keeps the PATH of the image and the packages, although ~/.bashrc activates another Python', async () => {
    const image = 'lab/conda:1'
    const container = await site.hosts.machine('gpu-1').engine.docker.createContainer({
      Image: debianImage,
      Env: ['PATH=/opt/lab:/usr/local/bin:/usr/bin:/bin'],
      Cmd: [
        'sh',
        '-c',
        "mkdir /opt/lab; ln -s /bin/echo /opt/lab/tool; echo 'export PATH=/usr/bin:$PATH' >/root/.bashrc",
      ],
    })
    await container.start()
    await container.wait()
    await container.commit({ repo: image })
    await container.remove()
    const script =
      '#SBATCH -c 1\nsource /etc/profile\npython3 train.py a\nsource ~/.bashrc\npython3 train.py b\n'
    const project = await site.debian.create({ files: { ...files, 'job.sh': script } })
    const output = (...args: string[]) => site.debian.run(project, '--image', image, ...args)
    expect(await output('--', 'bash', 'job.sh')).toBe('a\nb')
    expect(await output('--', 'bash', '-lc', 'python3 train.py a; sh -lc "python3 train.py b"')).toBe('a\nb')
    expect(await output('--no-kernel', '--', 'sh', '-lc', 'tool found $SLURM_SUBMIT_DIR')).toBe('found')
  })

  it('reads a script in a git repository, and keeps its job ID in a retry', async () => {
    site.git.commit('public/jobs.git', {
      'job.sh':
        '#SBATCH -J cloned -c 2\necho $SLURM_CPUS_PER_TASK $SLURM_JOB_ID\ntest $SUBMARINE_ATTEMPT = 2\n',
    })
    const project = await site.debian.create({ files: {} })
    const first = await site.debian.attempt(
      project,
      ...run,
      '--git',
      `${site.git.https}/public/jobs.git`,
      '--',
      'sh',
      'job.sh',
    )
    expect(first.stdout, first.stderr).toMatch(/^2 \d{9}\n$/)
    expect((await site.debian.cli(project, 'experiment', 'retry', 'cloned')).stdout).toBe(first.stdout)
  })

  it('fails a script that goes on after a missing srun, and explains sbatch', async () => {
    const project = await site.debian.create({
      files: { 'job.sh': '#SBATCH -c 1\nsrun python train.py\necho done\n' },
    })
    const { code, stderr } = await site.debian.attempt(project, ...run, '--', 'bash', 'job.sh')
    expect(code).toBe(1)
    expect(stderr).toMatch(/a command in it did not run.*no `srun`/s)
    expect((await site.debian.attempt(project, ...run, '--', 'sbatch', 'job.sh')).stderr).toContain(
      'no `sbatch`',
    )
  })
})
