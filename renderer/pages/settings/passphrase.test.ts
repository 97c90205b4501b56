import { argon2Sync } from 'node:crypto'
import { expect, test } from 'vitest'
import { backupKey } from './passphrase.ts'

test('the browser and the agent derive the same backup encryption key from a passphrase', async () => {
  const salt = new Uint8Array(16).fill(251)
  const cost = { memory: 64, passes: 2, parallelism: 1 }
  const derived = await backupKey('schön gru\u0308n', salt, cost)
  const message = Buffer.from('schön grün'.normalize('NFC'))
  const expected = argon2Sync('argon2id', { message, nonce: salt, ...cost, tagLength: 32 })
  expect(derived).toEqual({
    key: expected.toString('base64url'),
    kdf: { name: 'argon2id', salt: Buffer.from(salt).toString('base64url'), ...cost },
  })
})
