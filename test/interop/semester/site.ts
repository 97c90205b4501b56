// Two servers, a tie-breaker, an admin and two members.
import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, vi } from 'vitest'
import type { Node } from '../../../contract/index.ts'
import { password } from '../../cluster/lab.ts'
import { startLan } from '../../docker/lan.ts'
import { startProxy } from '../serving/cluster.ts'
import { Server, tieBreaker } from './server.ts'
import { slow, User } from './user.ts'

export type Site = Awaited<ReturnType<typeof startSite>>

/** Boots the servers, without agents. Disposing of `cleanup` destroys them, also after a failed start. */
export async function startSite(cleanup: AsyncDisposableStack) {
  // An engine's sockets need a short path.
  const directory = await mkdtemp('/tmp/semester-')
  const at = (name: string) => path.join(directory, name)
  cleanup.defer(() => rm(directory, { recursive: true, force: true }))
  await cp(path.join(import.meta.dirname, 'project'), at('project'), { recursive: true })
  await cp(path.join(import.meta.dirname, 'reviews'), at('reviews'), { recursive: true })
  const names = ['gpu-1', 'gpu-2', tieBreaker]
  const lan = cleanup.adopt(await startLan(names.length), (it) => it.stop())
  const proxy = cleanup.adopt(await startProxy(`${lan.bridge.prefix}.1`), (it) => it.stop())
  const env = { ...process.env, https_proxy: proxy.url, SUBMARINE_ADMIN_PASSWORD: password }
  const servers = lan.hosts.map((host, index) =>
    cleanup.adopt(new Server(at(names[index] ?? ''), host, env), (it) => it.destroy()),
  ) as [Server, Server, Server]
  for (const server of servers) await server.install()
  return {
    at,
    servers,
    gpu1: servers[0],
    admin: new User('admin', directory),
    ana: new User('ana', directory),
    ben: new User('ben', directory),
  }
}

/** Logs a user in as soon as the first server responds. */
export async function logIn({ at, gpu1 }: Site, user: User): Promise<void> {
  await vi.waitFor(async () => {
    await writeFile(at('ca.pem'), await gpu1.run('cat', `${gpu1.data}/tls/ca.pem`))
    await user.cli(
      `login ${gpu1.address} --ca ${at('ca.pem')} --user ${user.name} --password-stdin`,
      password,
    )
  }, slow)
}

/** Joins the second server and the tie-breaker to the first server. */
export async function joinOthers(site: Site): Promise<void> {
  for (const server of site.servers.slice(1))
    server.startAgent('--join', (await site.admin.json<{ token: string }>('cluster token')).token)
  await untilHealthy(site)
}

/** Waits until all nodes are ready and vote, and both servers have all data. */
export async function untilHealthy({ admin, servers }: Site): Promise<void> {
  await expect
    .poll(() => admin.list<Node>('node list'), slow)
    .toMatchObject(
      servers.map(() => ({ liveness: 'ready', role: 'voter', inventory: expect.anything() as unknown })),
    )
  await expect.poll(() => admin.cli('cluster status'), slow).toContain('fully replicated')
}
