import type { secretKinds } from '../../../contract/kinds/secret.ts'
import { type SecretInput } from '../../../contract/kinds/secret.ts'

export type SecretKind = (typeof secretKinds)[number]

/** A file of any bytes as the API takes it. */
export async function valueOf(file: Blob): Promise<Pick<SecretInput, 'value' | 'encoding'>> {
  const bytes = new Uint8Array(await file.arrayBuffer())
  let text = ''
  for (const byte of bytes) text += String.fromCharCode(byte)
  return { value: btoa(text), encoding: 'base64' }
}
