import { limits } from '../../../contract/api/limits.ts'
import type { HostAccount, HostIdentity } from '../../../contract/cluster/users.ts'
import { Name } from '../../../contract/grammar/text.ts'
import { type Actor, ProblemError } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import { hostAccount } from '../../node/host/mounts/host-account.ts'
import { authorize } from '../access/authorize.ts'
import { NodeQuestion } from '../cluster/node-question.ts'
import type { ServiceDeps } from '../context.ts'
import { serversOf } from '../../state/tasks/servers.ts'

/** A node's answer: null if it has no such account, and undefined if it did not answer. */
type Answer = readonly [node: string, account: HostIdentity | null | undefined]

/** Returns a function that looks up an account on all nodes. It changes nothing. */
export function hostAccountLookup({ cluster }: Pick<ServiceDeps, 'cluster'>) {
  const question = new NodeQuestion(cluster, '/host-account', Name, hostAccount)
  return async (actor: Actor, name: string): Promise<HostAccount> => {
    authorize(actor, 'user:admin')
    if (!Name.safeParse(name).success) throw new ProblemError('not_found', 'No user can have this name.')
    const answers = [...serversOf(cluster.state()).values()].map(async (node): Promise<Answer> => [
      node.name,
      node.unreachable_since ? undefined : await question.ask(node.id, name, 10_000),
    ])
    return offerFrom(name, await Promise.all(answers))
  }
}

/** Offers only what all nodes that have the account agree on, and nothing that belongs to the system. */
export function offerFrom(name: string, answers: readonly Answer[]): HostAccount {
  const found = answers.flatMap(([node, account]) => (account ? [{ node, ...account }] : []))
  const result = (offer: HostAccount['offer'], notes: Message[]) => ({
    offer,
    notes: notes.map((note) => render(note)),
    note_texts: notes,
  })
  const [first] = found
  if (!first) return result(null, [])
  const { uid } = first
  if (found.some((one) => one.uid !== uid))
    return result(null, [
      message('account.uids_differ', { name, uids: found.map((one) => `${one.node}: ${one.uid}`) }),
    ])
  if (first.is_system) return result(null, [message('account.system', { name, uid })])
  // A task has the GID that equals its UID anyway.
  const all = [
    ...Map.groupBy(
      found.flatMap((one) => one.groups.filter(({ gid }) => gid !== uid)),
      ({ gid }) => gid,
    ).values(),
  ]
  const agreed = all
    .filter((same) => same.length === found.length && !same.some((one) => one.is_system))
    .slice(0, limits.groupsPerUser)
  const left = Map.groupBy(
    all.filter((same) => !agreed.includes(same)),
    (same) =>
      same.some((one) => one.is_system) ? 'system' : same.length < found.length ? 'differ' : 'excess',
  )
  const leftOut = [...left].map(([why, some]) => {
    const groups = some.flatMap((same) => same.slice(0, 1).map(({ gid, name: group }) => `${group} (${gid})`))
    return message(`account.groups_${why}`, { groups })
  })
  const others = answers.filter(([, account]) => !account).map(([node]) => node)
  const foreign = found.find((one) => one.foreign_group)?.foreign_group
  return result(
    {
      uid,
      groups: agreed.flatMap((same) =>
        same.slice(0, 1).map(({ gid, name: group }) => ({ gid, name: group })),
      ),
    },
    [
      ...leftOut,
      ...(others.length ? [message('account.not_everywhere', { name, nodes: others })] : []),
      ...(foreign ? [message('account.foreign_group', { uid, group: foreign })] : []),
    ],
  )
}
