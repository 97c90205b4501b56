// A cluster of one node, with the images and servers that a lab has.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { getCACertificates } from 'node:tls'
import { expect, onTestFinished } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { KernelBuild } from '../../../contract/kernels/kernel.ts'
import { password } from '../../cluster/lab.ts'
import { debianImage, loadDebianImage } from '../../setup/debian-image.ts'
import { startProxy } from '../serving/cluster.ts'
import { GitServer } from '../storage/git-server.ts'
import { Hosts } from '../training/hosts.ts'
import { Comparison } from './comparison.ts'
import { PackageIndex } from './package-index.ts'

/** The Debian image with a stand-in for PyTorch. As in NVIDIA's images, no index has its version. */
export const torchImage = 'lab/torch:1'
export const torchVersion = '2.5.0a0+lab.1'

export type Site = Awaited<ReturnType<typeof startSite>>
type Servers = Awaited<ReturnType<typeof startServers>>

/** Starts the site. Disposing of `cleanup` stops it, also after a failed start. */
export async function startSite(cleanup: AsyncDisposableStack) {
  const started = Promise.withResolvers<Servers>()
  const agentEnv = async (address: string) => {
    started.resolve(startServers(address, cleanup))
    return { NODE_EXTRA_CA_CERTS: (await started.promise).toolEnv.GIT_SSL_CAINFO }
  }
  const hosts = cleanup.adopt(await Hosts.start(1, { share: ['4', '8Gi'], agentEnv }), (one) => one.stop())
  const servers = await started.promise
  const { proxy, toolEnv } = servers
  const settings = (...args: string[]) => hosts.cli(['environment', 'settings', ...args])
  await settings('--proxy', proxy.url)
  await loadImages(hosts, servers.imageWheels)
  return {
    ...servers,
    hosts,
    debian: new Comparison(hosts, debianImage, toolEnv),
    torch: new Comparison(hosts, torchImage, toolEnv),
    /** Returns the IDs of all builds. */
    builds: async () =>
      (await hosts.json<{ items: KernelBuild[] }>('environment', 'kernel', 'list')).items
        .map(({ id }) => id)
        .sort(),
    /** Cuts the cluster off from PyPI until the test ends, and sets a mirror. */
    useMirror: async (location: string) => {
      await settings('--proxy', '', '--pip-index', location)
      onTestFinished(async () => void (await settings('--proxy', proxy.url, '--pip-index', '')))
    },
    /** Creates a member, who has no earlier builds. */
    member: async (name: string) =>
      new Comparison({ directory: hosts.directory, env: await addMember(hosts, name) }, debianImage, toolEnv),
  }
}

async function startServers(address: string, cleanup: AsyncDisposableStack) {
  const root = cleanup.adopt(await mkdtemp('/tmp/projects-'), (at) => rm(at, { recursive: true }))
  const at = (name: string) => path.join(root, name)
  const own = <T extends { stop(): void }>(server: T) => cleanup.adopt(server, () => server.stop())
  const git = own(await GitServer.start(at('git'), address))
  await writeFile(at('ca.pem'), [...getCACertificates('extra'), await readFile(git.ca, 'utf8')].join('\n'))
  await writeFile(at('netrc'), `machine ${address} login ana password index-token\n`)
  return {
    git,
    proxy: own(await startProxy(address)),
    index: own(await PackageIndex.start(at('index'), address)),
    privateIndex: own(await PackageIndex.start(at('private'), address, 'ana:index-token')),
    mirror: own(await PackageIndex.start(at('mirror'), address)),
    imageWheels: own(await PackageIndex.start(at('image'), address)),
    // The image has the same Debian release as this machine.
    toolEnv: { PYTHON: '/usr/bin/python3', GIT_SSL_CAINFO: at('ca.pem'), NETRC: at('netrc') },
  }
}

async function loadImages(hosts: Hosts, wheels: PackageIndex): Promise<void> {
  const { docker } = hosts.machine('gpu-1').engine
  await loadDebianImage(docker)
  await wheels.addWheel('torch', torchVersion)
  const container = await docker.createContainer({
    Image: debianImage,
    Cmd: ['sh', '-c', 'pip install --no-index /mnt/*.whl'],
    HostConfig: { Binds: [`${wheels.directory}:/mnt:ro`] },
  })
  await container.start()
  expect(await container.wait()).toMatchObject({ StatusCode: 0 })
  await container.commit({ repo: torchImage })
  await container.remove()
}

/** Creates a member, and returns the environment of their CLI. */
export async function addMember(hosts: Hosts, name: string): Promise<Record<string, string>> {
  await hosts.cli(['user', 'create', name, '--password-stdin'], password)
  const env = { ...hosts.env, SUBMARINE_CONFIG: path.join(hosts.directory, `${name}.json`) }
  const ca = path.join(hosts.directory, 'gpu-1/agent/tls/ca.pem')
  const login = ['login', `${hosts.machine('gpu-1').host.address}:7460`, '--ca', ca, '--user', name]
  expect(await runCli([...login, '--password-stdin'], { env, input: password })).toMatchObject({ code: 0 })
  return env
}
