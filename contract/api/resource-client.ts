import type { Kind, KindName, ResourceOf } from '../kinds/index.ts'
import type { CallInput, CallOutput, Client } from './client.ts'
import type { ProjectSharing } from '../kinds/project.ts'

type Page<K extends KindName> = Omit<CallOutput<'secrets.list'>, 'items'> & { items: ResourceOf<K>[] }
type ReadQuery = CallInput<'secrets.get'>['query']

/** Calls the routes that all kinds share, for code that is generic over the kind. `ref` is `NAME` or `OWNER/NAME`. */
export function resourceClient<K extends KindName>(
  client: Pick<Client, 'call'>,
  { kind, plural }: Pick<Kind<K>, 'kind' | 'plural'>,
) {
  const call = <T>(verb: string, ref: string, input: object) =>
    client.call(`${plural}.${verb}` as 'secrets.get', {
      params: { [kind]: ref } as never,
      ...input,
    }) as Promise<T>
  return {
    list: (query: CallInput<'secrets.list'>['query']) => call<Page<K>>('list', '', { query }),
    get: (ref: string, query?: ReadQuery) => call<ResourceOf<K>>('get', ref, { query }),
    versions: (ref: string, query?: ReadQuery) =>
      call<{ items: ResourceOf<K>[] }>('versions', ref, { query }),
    share: (ref: string, body: ProjectSharing) => call<ResourceOf<K>>('share', ref, { body }),
    delete: (ref: string) => call<void>('delete', ref, {}),
  }
}

/** Headers for a PUT that must create a resource, and must not overwrite one of the same name. */
export const createOnly = { 'if-match': '"0"' }
