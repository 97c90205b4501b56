// The real wandb clients. Each function returns undefined if its installation fails.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { oldPythonEnvironment } from '../../setup/python.ts'

export const newest = '0.32.0'
export const oldest = '0.19.1'
export const versions = [newest, oldest]
/** Also has the clients that the locks of older code pin, which log through Python instead of Go. */
export const allVersions = [...versions, '0.16.6', '0.13.11']

const packagesOf = (version: string) => [
  `wandb==${version}`,
  'pillow==11.3.0',
  `numpy==${versions.includes(version) ? '2.2.6' : '1.26.4'}`,
  'tensorboard==2.19.0',
  'tensorboardX==2.6.2.2',
  'setuptools==80.9.0',
  // Older clients crash on GitPython 3.3 unless git is 2.52 or newer, also without a cluster.
  'gitpython==3.2.1',
]

/** Returns the `bin` directory of a Python environment with the client, NumPy, Pillow and two TensorBoard writers. */
export const wandbBin = (version: string): string | undefined => oldPythonEnvironment(...packagesOf(version))

/** Returns a directory for PYTHONPATH that adds the client to the Python in `prefix`, which other suites use without it. */
export function wandbFor(prefix: string, version: string): string | undefined {
  const target = `${prefix}/wandb-${version}`
  if (existsSync(`${target}/wandb`)) return target
  const args = ['-m', 'pip', 'install', '--quiet', '--root-user-action=ignore', '--target', target]
  const { status } = spawnSync(`${prefix}/bin/python`, [...args, `wandb==${version}`], { stdio: 'inherit' })
  return status === 0 ? target : undefined
}
