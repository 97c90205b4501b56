import { locationOf } from '../../../contract/data/url.ts'
import { type Actor, ProblemError } from '../../../contract/index.ts'
import type { State } from '../../state/state.ts'
import { storageFor } from '../../state/storage/storages.ts'
import { userOf } from '../access/actors.ts'
import { namedStorage } from './named-storage.ts'

/** Resolves the URL of a directory that agents write to with the actor's credentials. */
export function targetOf(state: State, actor: Actor, url: string, named: string | undefined) {
  const user = userOf(actor)
  const { type, key } = locationOf(url)
  if (type === 'http' || type === 'path')
    throw new ProblemError('invalid_spec', `${url} is not on a storage.`, {
      hint: 'Use an s3://, hdfs://, abfs:// or nfs:// URL.',
    })
  const { id, spec } = storageFor(state, user, url, named ? [namedStorage(actor, state, named)] : [])
  return { url, storage: id, spec, key, user }
}
