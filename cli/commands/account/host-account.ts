import type { UserPatch } from '../../../contract/cluster/users.ts'
import type { Client } from '../../../contract/index.ts'
import { plain } from '../../output/table.ts'
import { confirm } from '../../prompt.ts'
import type { Terminal } from '../../terminal.ts'

/**
 * Offers the UID and groups of the nodes' account with this name, and returns them if the admin accepts. Without a
 * terminal it only prints the command, because an equal name does not prove that the account is the user's.
 */
export async function offerHostAccount(
  terminal: Terminal,
  client: Client,
  name: string,
  hasGroups: boolean,
): Promise<UserPatch> {
  const account = await client.call('users.host_account', { params: { user: name } })
  for (const note of account.notes) terminal.err(`note: ${plain(note)}\n`)
  if (!account.offer) return {}
  const { uid } = account.offer
  const groups = hasGroups ? [] : account.offer.groups
  const gids = groups.map(({ gid }) => gid)
  const names = groups.map((group) => `${plain(group.name)} (${group.gid})`).join(', ')
  const found = `The nodes have an account ${name} with UID ${uid}${names && ` and the groups ${names}`}.`
  if (terminal.interactive) {
    terminal.err(`${found}\n`)
    const accepted = await confirm(terminal, "Give this user's tasks access to the files of that account?")
    return accepted ? { uid, ...(gids.length ? { groups: gids } : {}) } : {}
  }
  const options = `--uid ${uid}${gids.length ? ` --groups ${gids.join()}` : ''}`
  terminal.err(
    `note: ${found}\nhint: To give the user access to its files, run \`submarine user edit ${name} ${options}\`.\n`,
  )
  return {}
}
