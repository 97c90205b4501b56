import type { secretKinds } from '../../../contract/kinds/secret.ts'
import { type SecretInput } from '../../../contract/kinds/secret.ts'

export type SecretKind = (typeof secretKinds)[number]

/** Encodes a file, which can be binary, as the value of a secret. */
export async function valueOf(file: Blob): Promise<Pick<SecretInput, 'value' | 'encoding'>> {
  const bytes = new Uint8Array(await file.arrayBuffer())
  let text = ''
  for (const byte of bytes) text += String.fromCharCode(byte)
  return { value: btoa(text), encoding: 'base64' }
}
