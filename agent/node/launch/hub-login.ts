import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import type { Launch } from '../attempt/runtime.ts'
import { homeOf } from '../environment/task-user.ts'

/**
 * Moves Hugging Face's login from the node's cache to the home volume, if that is mounted. A temporary home must not
 * get it, because its files are saved as outputs. See
 * https://huggingface.co/docs/huggingface_hub/package_reference/environment_variables#hftokenpath.
 */
export async function withHubLogin(
  launch: Launch,
  { record }: Attempt,
  { runtime }: RunnerContext,
): Promise<Launch> {
  const volume = record.volumes?.find(({ target }) => target === null)
  // The user's own directory may have a login already.
  const hasOwnDirectory = 'HF_HOME' in launch.env || 'XDG_CACHE_HOME' in launch.env
  if (!volume || hasOwnDirectory) return launch
  const home = runtime.name === 'process' ? volume.source : homeOf(launch.person)
  return { ...launch, env: { HF_TOKEN_PATH: `${home}/.config/huggingface/token`, ...launch.env } }
}
