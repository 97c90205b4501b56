import { createPublicKey, verify } from 'node:crypto'
import { parseJson } from '../../contract/grammar/json.ts'
import { fieldErrors, ProblemError, ReleaseManifest } from '../../contract/index.ts'

/**
 * Verifies a manifest's signature with `key` (PEM) and parses it. The manifest lists all other files by digest. Throws
 * ProblemError.
 */
export function readManifest(text: string, signature: string, key: string | undefined): ReleaseManifest {
  if (key === undefined)
    throw new ProblemError('conflict', 'This agent has no public key to verify releases with.', {
      hint: 'Install the agents from a package first. Packages include the key (lib/release.pub).',
    })
  if (!verify(null, Buffer.from(text), createPublicKey(key), Buffer.from(signature, 'base64')))
    throw new ProblemError(
      'conflict',
      'The release is signed with another key than this agent trusts, or was modified.',
      {
        hint:
          'To trust a new key, import the release with `--trust NEW.pub --old-key OLD.pem`, where OLD.pem signed the running agents. ' +
          "Without that key, install the release's agent as root on each node. See /docs/admin/upgrade in the console.",
      },
    )
  const parsed = ReleaseManifest.safeParse(parseJson(text))
  if (parsed.success) return parsed.data
  const [first] = fieldErrors(parsed.error)
  throw notARelease(`its manifest is invalid (${first?.pointer} ${first?.message})`)
}

export const notARelease = (why: string): ProblemError =>
  new ProblemError('invalid_request', `Invalid release bundle: ${why}.`, {
    hint: 'Use a submarine-release-VERSION.tar file built by `npm run package:release`.',
  })
