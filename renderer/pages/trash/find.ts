import { allItems } from '../../../contract/api/all-pages.ts'
import type { TrashEntry } from '../../../contract/data/deletion.ts'
import type { Api } from '../../api/client.ts'

/** Looks up an experiment by its ID, or a resource by OWNER/NAME. Resolves to undefined if the trash cannot be read. */
export async function findInTrash(api: Api, kind: string, id: string): Promise<TrashEntry | undefined> {
  const entries = await allItems((query) => api.call('trash.list', { query })).catch(() => [])
  return entries.find((one) => one.kind === kind && [one.detail, `${one.owner}/${one.name}`].includes(id))
}
