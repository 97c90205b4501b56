import { randomBytes } from 'node:crypto'
import { z } from 'zod'
import { ProblemError } from '../../../contract/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import { NodeQuestion } from '../../api/cluster/node-question.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { isSystemId } from '../../node/host/mounts/host-account.ts'
import { PathResolver } from '../../node/host/mounts/resolver.ts'
import type { PathResult } from '../../node/host/mounts/walker.ts'
import { SharedVolume } from '../../node/volumes/shared-volume.ts'
import { whyUnavailable } from '../../state/scheduling/host-paths.ts'
import { serversOf } from '../../state/tasks/servers.ts'

const Trial = z.object({
  directory: z.string().regex(/\/\.check-\w+$/),
  uid: z.int().min(1000),
  isNew: z.boolean(),
})
type Trial = z.infer<typeof Trial>

const timeoutMs = 25_000

/** Tests a directory for shared volumes: one node creates a volume in it, and every node writes to that volume. */
export class StorageCheck {
  readonly #cluster: ServiceDeps['cluster']
  readonly #trial: NodeQuestion<Trial, PathResult>

  constructor(cluster: ServiceDeps['cluster']) {
    this.#cluster = cluster
    this.#trial = new NodeQuestion(cluster, '/volume-storage-check', Trial, tryVolume)
  }

  /** Throws ProblemError `conflict` with the fix if tasks of the UID could not use volumes in `root`. */
  async run(root: string, uid: number): Promise<void> {
    const { node: self } = this.#cluster.self
    const state = this.#cluster.state()
    const directory = `${root}/.check-${randomBytes(8).toString('hex')}`
    const volume = new SharedVolume(directory, uid, new PathResolver())
    const check = async (node: string, isNew: boolean) => {
      const result = await this.#trial.ask(node, { directory, uid, isNew }, timeoutMs)
      const name = state.nodes.get(node)?.name ?? node
      const [cause, hint] = faultOf(volume, result, uid) ?? []
      if (cause)
        throw new ProblemError('conflict', `Volumes cannot be stored in ${root} on ${name}. ${cause}`, {
          hint: hint ?? 'Then run this command again.',
        })
    }
    try {
      await check(self, true)
      const others = [...serversOf(state).values()].filter(
        (node) => node.id !== self && !node.unreachable_since,
      )
      await Promise.all(others.map(({ id }) => check(id, false)))
    } finally {
      await volume.remove(AbortSignal.timeout(5000)).catch(() => undefined)
    }
  }
}

async function tryVolume({ directory, uid, isNew }: Trial): Promise<PathResult> {
  const paths = new PathResolver()
  const volume = new SharedVolume(directory, uid, paths)
  const command = [
    'sh',
    '-c',
    'file=$(mktemp -p "$0") && echo test > "$file" && sync "$file"',
    volume.operand,
  ]
  const signal = AbortSignal.timeout(timeoutMs)
  const result = await volume.open({ uid: process.getuid?.() === 0 ? uid : null, isNew, command }, signal)
  // With all_squash, the new directory belongs to another UID, so `remove` refuses it. rmdir cannot destroy files.
  if (isNew && result.refusal?.why === 'owner')
    await new SharedVolume(directory, result.refusal.owner, paths).open(
      { command: ['rmdir', volume.operand] },
      signal,
    )
  return result
}

function faultOf(
  volume: SharedVolume,
  result: PathResult | undefined,
  uid: number,
): [cause: string, hint?: string] | undefined {
  if (!result) return ['The node did not answer.', 'Check `submarine node list`, and try again.']
  const { status, refusal, exitCode, stickyOwner = 0 } = result
  const everywhere = 'Mount the file system at the same path on every node'
  if (status !== 'found')
    return [
      `${render(whyUnavailable(status, volume.root))}.`.replace(/^./, (first) => first.toUpperCase()),
      status === 'missing'
        ? `${everywhere}. To create the directory, run \`mkdir -m 1777 ${volume.root}\` as root on the file server.`
        : 'Check the mount on that node, and the file server.',
    ]
  if (refusal?.why === 'gone')
    return ['The node does not see the files that another node has written there.', `${everywhere}.`]
  if (refusal?.why === 'owner')
    return [
      `A directory that UID ${uid} has created belongs to UID ${refusal.owner}, so volumes would not be private.`,
      'Export the file system without all_squash, and with sec=sys and numeric IDs.',
    ]
  if (refusal) return [render(volume.explain(refusal))]
  if (!isSystemId(stickyOwner))
    return [
      `The directory belongs to UID ${stickyOwner}, which could rename or replace every user's volume.`,
      `Run \`chown root ${volume.root}\` as root on the file server. The owner nobody is accepted too.`,
    ]
  return exitCode === 0
    ? undefined
    : ['Writing a file failed.', 'Check that the file system is mounted read-write, and is not full.']
}
