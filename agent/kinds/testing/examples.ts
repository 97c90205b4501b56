import type { Actor } from '../../../contract/index.ts'
import { type KindName, kinds } from '../../../contract/kinds/index.ts'
import type { Services } from '../../compose/services.ts'

/** Creates a resource with this name of every kind, from the kinds' examples. */
export async function putExamples(services: Services, actor: Actor, name: string): Promise<void> {
  const asAdmin = { ...actor, role: 'admin' } as Actor
  for (const { kind, input, examples } of Object.values(kinds))
    await services
      .resources<KindName>(kind)
      .put(kind === 'compute' ? asAdmin : actor, name, input.parse(examples[0]))
}

/** Valid bodies for the `put` and `share` routes of every kind, by route ID. */
export const exampleBodies: Readonly<Record<string, object>> = Object.fromEntries(
  Object.values(kinds).flatMap(({ plural, examples }) => [
    [`${plural}.put`, examples[1]],
    [`${plural}.share`, { visibility: 'private' }],
  ]),
)

/** Path parameters that name the same resource in the routes of every kind. */
export const exampleParams = (ref: string): Record<string, string> =>
  Object.fromEntries(Object.keys(kinds).map((kind) => [kind, ref]))
