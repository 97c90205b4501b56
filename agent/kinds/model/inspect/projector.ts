import { projectorsOf } from '../../../../contract/hub/projectors.ts'
import type { ModelFiles } from './files.ts'
import type { ModelProfile } from './profile.ts'

/** Adds the projector of a GGUF model. */
export function withProjector(files: ModelFiles, profile: ModelProfile): ModelProfile {
  const file = projectorsOf(profile.file ?? '', [...files.sizes.keys()]).find((one) => one.isCertain)?.path
  return file ? { ...profile, vision: true, projector: { file, bytes: files.sizes.get(file) ?? 0 } } : profile
}
