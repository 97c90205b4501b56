import { type Actor, ProblemError } from '../../../contract/index.ts'
import { isUnreviewed } from '../../state/resources/ownership.ts'
import type { State } from '../../state/state.ts'
import type { StorageRow } from '../../state/storage/storages.ts'
import { findResource } from '../resources.ts'

/** Returns a storage to connect to. Throws ProblemError `not_found`, or `conflict` for a name that a former owner may have planted. */
export function namedStorage(actor: Actor, state: State, ref: string): StorageRow {
  const row = findResource(actor, state, 'storage', ref)
  if (ref === row.id || !isUnreviewed(row)) return row
  throw new ProblemError(
    'conflict',
    `The storage ${row.id} was handed over, and its former owner chose the server ${row.spec.url}.`,
    {
      hint: `Nothing was sent there. If you trust that server, name the storage as ${row.id}.`,
    },
  )
}
