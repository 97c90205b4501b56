import { z } from 'zod'
import { type Kind, type KindName, kinds } from '../../kinds/index.ts'
import { consistency, page, pageFields } from '../route.ts'
import { Sharing } from '../sharing.ts'
import { ProjectSharing } from '../../kinds/project.ts'

const ListQuery = z.object({ ...page, ...consistency })
const GetQuery = z.object(consistency)
const writeProblems = ['not_found', 'conflict', 'precondition_failed', 'outcome_unknown'] as const

/** Returns the routes of one kind, by verb. */
function routesOf<K extends KindName>(kind: K) {
  const plural: Kind<K>['plural'] = kinds[kind].plural
  const reply: Kind<K>['resource'] = kinds[kind].resource
  const body: Kind<K>['input'] = kinds[kind].input
  const sharing = (kind === 'project' ? ProjectSharing : Sharing) as K extends 'project'
    ? typeof ProjectSharing
    : typeof Sharing
  const items = z.array(reply)
  const path = `/${plural}/{${kind}}` as const
  const one = `${/^[aeiou]/.test(kind) ? 'an' : 'a'} ${kind}`
  return {
    list: { method: 'GET', path: `/${plural}`, summary: `List ${plural}`, access: `${kind}:read`, query: ListQuery, status: 200, reply: z.object({ items, ...pageFields }), problems: [] },
    get: { method: 'GET', path, summary: `Get ${one} by NAME or OWNER/NAME`, access: `${kind}:read`, query: GetQuery, status: 200, reply, problems: ['not_found'] },
    put: { method: 'PUT', path, summary: `Create or update ${one}`, access: `${kind}:create`, body, status: 200, reply, idempotent: true, problems: [...writeProblems, 'idempotency_mismatch'] },
    delete: { method: 'DELETE', path, summary: `Delete ${one}`, access: `${kind}:delete`, status: 204, problems: writeProblems },
    share: { method: 'PUT', path: `${path}/sharing`, summary: `Set who can access ${one}`, access: `${kind}:share`, body: sharing, status: 200, reply, problems: writeProblems },
    versions: { method: 'GET', path: `${path}/versions`, summary: `List the retained versions of ${one}, newest first`, access: `${kind}:read`, query: GetQuery, status: 200, reply: z.object({ items }), problems: ['not_found'] },
  } as const // prettier-ignore
}

type RoutesOf<K extends KindName> = ReturnType<typeof routesOf<K>>
type VerbOf<K extends KindName> = Exclude<
  keyof RoutesOf<K>,
  Kind<K>['versioned'] extends true ? never : 'versions'
> &
  string
type Entry = {
  [K in KindName]: { [V in VerbOf<K>]: [`${Kind<K>['plural']}.${V}`, RoutesOf<K>[V]] }[VerbOf<K>]
}[KindName]

/** The routes of every kind, with IDs such as `secrets.list`. */
export const resourceRoutes = Object.fromEntries(
  Object.values(kinds).flatMap(({ kind, plural, versioned }) =>
    Object.entries(routesOf(kind))
      .filter(([verb]) => versioned || verb !== 'versions')
      .map(([verb, route]) => [`${plural}.${verb}`, route]),
  ),
) as { [E in Entry as E[0]]: E[1] }
