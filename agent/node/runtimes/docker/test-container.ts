// The container of a node's self-test. It needs what a task needs from the engine, but no image from outside.
import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import type Docker from 'dockerode'
import type { Bind } from '../../attempt/runtime.ts'
import { helperLimits } from './helper-limits.ts'
import { idleProgram } from './idle-image.ts'
import type { Owner } from './owner.ts'
import { sandboxImageId } from './sandbox.ts'
import { hostNames, labels } from './spec.ts'

/** A task can inherit this label from its image. */
const label = 'submarine.self-test'
/** Docker's default before version 29. With the 2^30 of some hosts, programs that close every descriptor hang. */
const maxOpenFiles = 1024 ** 2

export interface TestOptions {
  readonly owner: Owner
  /** The name of a network, or `host`. */
  readonly network: string
  readonly gateway: string | undefined
  readonly binds: readonly Bind[]
}

/**
 * Starts a container and removes it. Returns how many open files the engine can grant, or undefined if its processes
 * are not visible here. Throws the engine's error. Calls must not overlap.
 */
export async function runTestContainer(
  docker: Docker,
  { owner, network, gateway, binds }: TestOptions,
): Promise<number | undefined> {
  const whose = `${owner.cluster}/${owner.node}`
  // An agent that was killed may have left one.
  const left = await docker.listContainers({ all: true, filters: { label: [`${label}=${whose}`] } })
  // A removal can wait for other tasks' writes to reach the disk, which says nothing about the engine.
  const discard = (id: string) =>
    docker
      .getContainer(id)
      .remove({ force: true })
      .catch(() => undefined)
  for (const { Id, Labels } of left) if (!(labels.task in Labels)) void discard(Id)
  const container = await docker.createContainer({
    Image: await sandboxImageId(docker),
    Entrypoint: [idleProgram],
    User: '65534:65534',
    Labels: { [label]: whose },
    HostConfig: {
      ...helperLimits,
      Init: true,
      NetworkMode: network,
      ExtraHosts: hostNames({ network: network === 'host' ? 'host' : 'bridge', gateway }),
      Binds: binds.map(({ source, target }) => `${source}:${target}:ro`),
    },
  })
  try {
    await container.start()
    return await openFilesOf(container)
  } finally {
    await Promise.race([discard(container.id), delay(2000, undefined, { ref: false })])
  }
}

/** A container cannot start with a higher limit than the engine's, unless the engine may raise limits. See proc(5). */
async function openFilesOf(container: Docker.Container): Promise<number | undefined> {
  const { Pid } = (await container.inspect()).State
  const read = (file: string) => readFile(`/proc/${Pid}/${file}`, 'latin1').catch(() => '')
  if (!(await read('cgroup')).includes(container.id)) return undefined
  const hard = /^Max open files +\S+ +(\d+)/m.exec(await read('limits'))?.[1]
  return hard ? Math.min(Number(hard), maxOpenFiles) : undefined
}
