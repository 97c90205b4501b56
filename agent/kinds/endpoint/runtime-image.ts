import { normalImage } from '../../../contract/index.ts'
import { imageFor } from '../../state/images.ts'
import { environmentSettingsOf } from '../../state/kernels.ts'
import type { State } from '../../state/state.ts'
import { builtInRuntimes } from './rules/runtime-catalog.ts'

/** Returns a runtime's image, or the tag that version 0.2 used if a cluster without internet access has only that. */
export function availableImage(state: State, image: string): string {
  const isBuiltIn = builtInRuntimes.values().some((one) => one.image === image || one.gpu_image === image)
  const earlier = image.replace(/-b\d+$/, '').replace(/:v[\d.]+/, ':latest')
  const onNodes = environmentSettingsOf(state).offline
    ? [...state.engineImages.values()].flatMap(({ images }) =>
        images.flatMap(({ names }) => names.map(normalImage)),
      )
    : []
  const has = (name: string) => !!imageFor(state, name) || onNodes.includes(normalImage(name))
  return isBuiltIn && !has(image) && has(earlier) ? earlier : image
}
