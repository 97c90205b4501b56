import { createPublicKey, verify } from 'node:crypto'
import { fieldErrors, ProblemError, ReleaseManifest } from '../../contract/index.ts'

/**
 * What a release holds, once it is proven that the holder of `key` (PEM) signed it. Everything else is named in it by
 * digest. Throws ProblemError.
 */
export function readManifest(text: string, signature: string, key: string | undefined): ReleaseManifest {
  if (key === undefined)
    throw new ProblemError('conflict', 'this agent knows no key that releases are signed with', {
      hint: 'Agents of a package have one (lib/release.pub); install the agents by a package first.',
    })
  if (!verify(null, Buffer.from(text), createPublicKey(key), Buffer.from(signature, 'base64')))
    throw new ProblemError(
      'conflict',
      'it is not signed by the key that these agents trust, or was changed since',
      {
        hint: 'Import a release of whoever made the agents that run now; `submarine bundle verify` tells who signed a file.',
      },
    )
  const parsed = ReleaseManifest.safeParse(parseJson(text))
  if (parsed.success) return parsed.data
  const [first] = fieldErrors(parsed.error)
  throw notARelease(`its manifest is not understood (${first?.pointer} ${first?.message})`)
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

export const notARelease = (why: string): ProblemError =>
  new ProblemError('invalid_request', `this is no release bundle: ${why}`, {
    hint: 'Send submarine-release-VERSION.tar, as `npm run package:release` makes it.',
  })
