import { mostSecretBytes, ProblemError, type SecretInput } from '../../../contract/index.ts'
import type { KindTable } from '../../state/core/kind-table.ts'

/** The value is sealed in base64. Fields that an update omits stay as they were. */
export const secretTable: KindTable<'secret'> = {
  deletion: 'credential',
  refs: () => [],
  fromInput(input, before) {
    const value = bytesOf(input)
    const kind = input.kind ?? before?.kind ?? 'generic'
    if (kind !== 'keytab' && input.principal !== undefined)
      throw invalid('/principal', 'only a secret of the kind keytab can have a principal')
    const principal = kind === 'keytab' ? (input.principal ?? before?.principal) : undefined
    if (principal !== undefined && !isKeytab(value))
      throw invalid('/value', 'expected a keytab file, as written by kadmin, ktutil or ktpass')
    const { url = before?.url, known_hosts = before?.known_hosts } = input
    const spec = {
      kind,
      ...(principal === undefined ? {} : { principal }),
      ...(url && { url }),
      ...(known_hosts && { known_hosts }),
      bytes: value.length,
    }
    return { spec, seal: value.toString('base64') }
  },
}

function bytesOf({ value, encoding }: Pick<SecretInput, 'value' | 'encoding'>): Buffer {
  const bytes = Buffer.from(value, encoding === 'base64' ? 'base64' : 'utf8')
  if (encoding === 'base64' && bytes.toString('base64') !== value) throw invalid('/value', 'expected base64')
  if (bytes.length > mostSecretBytes)
    throw invalid('/value', `expected at most ${mostSecretBytes / 1024} KiB`)
  return bytes
}

/** Every keytab begins with the byte 5 and the version of its format. */
const isKeytab = (bytes: Buffer) => bytes[0] === 5 && (bytes[1] === 1 || bytes[1] === 2)

const invalid = (pointer: string, message: string) =>
  new ProblemError('invalid_request', message, { errors: [{ pointer, message }] })
