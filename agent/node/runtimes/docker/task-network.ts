import { readdir, readFile } from 'node:fs/promises'
import type Docker from 'dockerode'
import { identify, isAlive } from '../../host/proc.ts'
import type { TaskNetwork } from '../../host/sockets.ts'

/** Returns how a running container is reached from this host. */
export async function networkOf(docker: Docker, id: string): Promise<TaskNetwork> {
  const info = await docker.getContainer(id).inspect()
  const [mode, holder] = info.HostConfig.NetworkMode?.split(':') ?? []
  const { NetworkSettings } = holder ? await docker.getContainer(holder).inspect() : info
  const address = mode === 'host' ? null : Object.values(NetworkSettings.Networks)[0]?.IPAddress
  if (!info.State.Running || address === undefined || address === '') throw new Error('the task has ended')
  const isInside = async (pid: number) =>
    (await readFile(`/proc/${pid}/cgroup`, 'latin1').catch(() => '')).includes(id)
  const init = identify(info.State.Pid)
  // An engine in another PID namespace reports a PID that means nothing here.
  const known = (await isInside(info.State.Pid)) ? init : undefined
  return {
    address,
    pid: known?.pid,
    isAlive: () => !known || isAlive(known),
    async pids() {
      const all = (await readdir('/proc')).map(Number).filter(Boolean)
      const inside = await Promise.all(all.map(isInside))
      return all.filter((_, at) => inside[at])
    },
  }
}
