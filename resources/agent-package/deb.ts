import { hash } from 'node:crypto'
import { readdir, readFile, rm } from 'node:fs/promises'
import path from 'node:path'
import type { Architecture } from './architecture.ts'
import { type Files, writeAr, writeTar } from './archive.ts'

const scripts = path.join(import.meta.dirname, 'deb')
const doc = 'usr/share/doc/submarine-agent'

/** Returns where Debian's layout expects a second copy of a file of the archive, if anywhere. */
function placeOf(name: string): string | undefined {
  if (name.startsWith('docs/')) return name.replace('docs', doc)
  if (name === 'submarine.service') return `usr/lib/systemd/system/${name}`
  return name === 'agent.env' ? `etc/submarine/${name}` : undefined
}

/** Writes the files of an agent archive as a Debian package in `outDir`, and returns its path. */
export async function packDeb(
  outDir: string,
  tree: ReadonlyMap<string, Buffer>,
  version: string,
  arch: Architecture,
): Promise<string> {
  const debian = arch === 'x64' ? 'amd64' : arch
  const data = new Map<string, Buffer>()
  for (const [name, content] of tree) {
    // A node keeps the whole package, because it passes it on to the hosts that join.
    data.set(`usr/lib/submarine/${name}`, content)
    const place = placeOf(name)
    if (place) data.set(place, content)
  }
  const licences = [tree.get('LICENSE'), '\nThird-party licences:\n\n', tree.get('LICENCES.txt')]
  data.set(`${doc}/copyright`, Buffer.from(licences.join('')))
  const link = ['usr/bin/submarine', { link: '../lib/submarine/bin/submarine' }] as const
  const file = path.join(outDir, `submarine-agent_${version}_${debian}.deb`)
  const part = `${file}.part`
  const tar = async (files: Files) => writeTar(part, files).then(() => readFile(part))
  await writeAr(file, [
    { name: 'debian-binary', content: Buffer.from('2.0\n') },
    { name: 'control.tar.gz', content: await tar(await controlFiles(data, version, debian)) },
    { name: 'data.tar.gz', content: await tar(new Map<string, Buffer | { link: string }>([...data, link])) },
  ])
  await rm(part)
  return file
}

async function controlFiles(
  data: ReadonlyMap<string, Buffer>,
  version: string,
  debian: string,
): Promise<Files> {
  const bytes = data.values().reduce((sum, { length }) => sum + length, 0)
  const sums = [...data]
    .filter(([name]) => !name.startsWith('etc/'))
    .map(([name, content]) => `${hash('md5', content)}  ${name}\n`)
  const files = new Map([
    ['control', Buffer.from(controlFile(version, debian, Math.ceil(bytes / 1024)))],
    ['conffiles', Buffer.from('/etc/submarine/agent.env\n')],
    ['md5sums', Buffer.from(sums.join(''))],
  ])
  for (const script of await readdir(scripts)) files.set(script, await readFile(path.join(scripts, script)))
  return files
}

const controlFile = (version: string, debian: string, kib: number): string => `Package: submarine-agent
Version: ${version}
Architecture: ${debian}
Maintainer: submarine-docker-cluster <root@localhost>
Installed-Size: ${kib}
Depends: libc6 (>= 2.28), libstdc++6, libgcc-s1
Recommends: git, iptables, openssh-client, bzip2, xz-utils, zstd, rsync, openssh-sftp-server
Suggests: docker.io | docker-ce
Section: science
Priority: optional
Description: agent and CLI for submarine-docker-cluster
 Turns Linux hosts into a cluster that runs experiments in containers, with
 job queues, GPU scheduling, logs, metrics and artifacts. Every host runs the
 same agent; there is no dedicated master.
 .
 The agent is not started until it is configured to create or join a cluster.
`
