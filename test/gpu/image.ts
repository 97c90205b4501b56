// Makes the tasks' image from the server's own Python, so that the suite needs no registry.
import { execFileSync, spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import path from 'node:path'
import { askDocker } from './docker.ts'

/** The driver must come from the toolkit, as with any image. The rest only takes time. */
const excluded = [
  ...['libnvidia-*', 'libcuda.so*', 'libcudadebugger.so*', 'libnvcuvid.so*', 'nvidia-smi'],
  ...[
    'usr/local/nvidia',
    'usr/local/cuda*/targets',
    'usr/local/cuda*/compat',
    'usr/lib/firmware',
    'usr/lib/modules',
    'usr/lib/jvm',
    'usr/share/doc',
  ],
]

/** Imports the system's programs and libraries, and the environment of this interpreter. Returns the image's ID. */
export async function importImage(python: string): Promise<string> {
  const prefixes = execFileSync(python, [
    '-c',
    'import sys; print(sys.prefix, sys.base_prefix, *sys.path, sep="\\n")',
  ])
  const paths = [...new Set(String(prefixes).match(/^\/(?!usr\b).+/gm))]
  const outsideUsr = paths.filter((one) => !paths.some((parent) => one.startsWith(`${parent}/`)))
  const system = ['/bin', '/sbin', '/lib', '/lib64', '/usr', '/etc/alternatives', '/etc/passwd', '/etc/group']
  const loader = ['/etc/ld.so.conf', '/etc/ld.so.conf.d', '/etc/ld.so.cache']
  const trees = [...system, ...loader, ...outsideUsr].filter((one) => existsSync(one))
  const tar = spawn(
    'tar',
    [
      ...['-c', '-C', '/', ...excluded.map((pattern) => `--exclude=${pattern}`)],
      ...['--no-recursion', 'tmp', 'home', 'var', '--recursion', ...trees.map((one) => one.slice(1))],
    ],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  )
  // A compiler in /usr/local/bin can be a script that needs files outside the image.
  const changes = `ENV PATH=${path.dirname(python)}:/usr/local/nvidia/bin:/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/bin`
  const query = new URLSearchParams({ fromSrc: '-', repo: 'localhost/torch', changes })
  const answer = await askDocker('POST', `/images/create?${query.toString()}`, tar.stdout)
  const id = /sha256:\w{64}/.exec(answer)?.[0]
  if (!id) throw new Error(`Docker did not import the image: ${answer}`)
  return id
}
