import { type Document, isDocument, omitFields } from '../../../contract/flows/document.ts'

/** These names would mean the credentials and files of whoever submits the spec. */
const accessFields = ['secrets', 'volumes', 'home', 'mounts', 'storages', 'call_endpoints']

/** Returns another user's spec without the fields that would give its code the access of the user who copies it. */
export function withoutAccess(spec: Document): Document {
  const rest = omitFields(spec, accessFields)
  const { code, localize_artifacts: downloads } = rest
  const withoutSecret = (source: unknown) => (isDocument(source) ? omitFields(source, ['secret']) : source)
  return {
    ...rest,
    ...(!!code && { code: withoutSecret(code) }),
    ...(Array.isArray(downloads) && { localize_artifacts: downloads.map(withoutSecret) }),
  }
}
