// The commands with which the tests use a cluster that has Kubernetes as its compute cluster `big`.
import { cp, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect } from 'vitest'
import type { Experiment } from '../../../contract/index.ts'
import { nodes, type ServingCluster, small } from '../serving/cluster.ts'
import { buildPythonImage, pythonImage } from '../serving/programs.ts'
import { install, type Kubernetes } from './kubernetes.ts'

export const slow = { timeout: 120_000, interval: 1000 }

/** `site` is called only once the tests run. */
export function commandsOf(site: () => { kubernetes: Kubernetes; cluster: ServingCluster }) {
  const cli = (...args: string[]) => site().cluster.cli(...args)
  const shared = (name: string) => path.join(site().cluster.shared, name)
  const register = (name: string, ...options: string[]) =>
    cli(
      'cluster',
      'compute',
      'add',
      name,
      '--kubeconfig',
      shared('kubeconfig'),
      '--namespace',
      'ml',
      ...options,
    )
  /** Returns the arguments of `submarine run`. */
  const run = (name: string, script: string, ...options: string[]) => [
    ...['run', '--cluster', 'big', '--name', name, ...small, ...options],
    ...['--', 'sh', '-c', script],
  ]

  return {
    register,
    run,
    experiment: (name: string) => site().cluster.hosts.json<Experiment>('experiment', 'get', name),
    log: (name: string) => cli('experiment', 'logs', name),
    kubectl: (args: string) => site().kubernetes.sh(`kubectl -n ml ${args}`),

    /** Registers `big`, and gives both clusters a default image with Python. */
    addToCluster: async () => {
      const { kubernetes, cluster } = site()
      await kubernetes.enforceNetworkPolicies()
      for (const node of nodes) await buildPythonImage(cluster.hosts.machine(node).engine.docker, '/usr/bin')
      const { host, engine } = cluster.hosts.machine('gpu-1')
      await kubernetes.importImage(await engine.docker.getImage(pythonImage).get())
      await writeFile(shared('kubeconfig'), await kubernetes.connect(host.address))
      for (const project of ['project', '../distributed/project'])
        await cp(path.join(import.meta.dirname, project), cluster.project, { recursive: true })
      await cli('environment', 'set', 'base', '--image', pythonImage)
      await cli('environment', 'default', '--all-users', 'base')
      await register('big')
    },

    /** Expects a command to fail, and returns its output. */
    failure: async (args: string[]) => {
      const { code, stdout, stderr } = await site().cluster.attempt(args)
      expect(code, stdout + stderr).not.toBe(0)
      return stdout + stderr
    },

    download: async (name: string) => {
      await cli('experiment', 'download', name, '--to', shared(name))
      return shared(name)
    },

    /** Expects two ranks to converge on the same weights. Each prints `pod HOSTNAME`, which must match `pods`. */
    trainWithTorchrun: async (name: string, pods: RegExp) => {
      const pytorch = install('pytorch-cpu=2.14.1', 'tqdm=4')
      const options = ['--nodes', '2', '--memory', '1Gi', '--env', `PATH=${pytorch}/bin:/usr/bin`]
      const output = await cli(...run(name, 'echo pod $(hostname); torchrun ddp.py', ...options))
      expect(new Set(output.match(pods)).size, output).toBe(2)
      const losses = [...output.matchAll(/epoch \d loss ([\d.]+)/g)].map(([, loss]) => Number(loss))
      expect(losses[5]).toBeLessThan((losses[0] ?? 0) / 100)
      const weights = output.match(/weights \S+/g)
      expect(weights).toEqual([weights?.[0], weights?.[0]])
    },
  }
}
