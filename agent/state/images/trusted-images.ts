import { normalImage, parseImage, type RoleSpec } from '../../../contract/index.ts'
import type { SpecOf } from '../../../contract/kinds/index.ts'
import { memberAuthors } from './environment-authors.ts'
import { imageToRun } from './queries.ts'
import { environmentSettingsOf } from './kernels.ts'
import { resourceRefs } from '../core/references.ts'
import type { State } from '../state.ts'
import { isOwnedByAdmins } from '../resources/ownership.ts'

export const defaultImages = ({ nodes }: State): string[] =>
  [...nodes.values()].flatMap(({ inventory }) => inventory?.default_image ?? []).sort()

/** An image that was built or loaded on a host has no digest, but its ID changes with its content. */
export function idsOnEngines({ engineImages }: State, image: string): string[] {
  const named = [...engineImages.values()]
    .flatMap(({ images }) => images)
    .filter(({ names, brought, digests }) => !brought && !digests && names.includes(normalImage(image)))
  return [...new Set(named.map(({ id }) => id))].sort()
}

const publishers = /^(docker\.io\/(library|pytorch|tensorflow|nvidia|rocm)|nvcr\.io\/nvidia)\//

/** Whether a role's image comes from an admin or from a well-known publisher. */
export function isTrustedBase(state: State, { image = '', image_digest }: RoleSpec): boolean {
  const isAdmin = (user: string) => state.users.get(user)?.role === 'admin'
  const imported = imageToRun(state, image_digest ?? image)
  if (imported) return isAdmin(imported.imported_by.replace(/^user:/, ''))
  const chosen = resourceRefs
    .find(state.resources, 'kind:environment')
    .filter((row) => isOwnedByAdmins(state, row) && !memberAuthors(state, row, ['docker-image']).length)
    .map(({ spec }) => (spec as SpecOf<'environment'>)['docker-image'])
  if ([...chosen, ...defaultImages(state)].map(normalImage).includes(normalImage(image))) return true
  // A digest selects any image of the engine, whatever name precedes it.
  if (image.includes('sha256:')) return false
  // An image that is not in this list is refused when the build is created.
  if (environmentSettingsOf(state).approved_images?.length) return true
  const { registry = 'docker.io', repository = '' } = parseImage(image) ?? {}
  return publishers.test(`${registry}/${repository}`) || idsOnEngines(state, image).length > 0
}
