import type { SafeStorage } from 'electron'
import { expect, it, vi } from 'vitest'
import { keyringOf } from './keyring.ts'
import { openVault } from './open-vault.ts'

it('prefers the asynchronous keyring, which does not block the app while it is locked', async () => {
  const keyring = keyringOf({
    isAsyncEncryptionAvailable: async () => true,
    encryptStringAsync: async (text: string) => Buffer.from(text),
    decryptStringAsync: async (data: Buffer) => ({ result: String(data), shouldReEncrypt: false }),
  } as SafeStorage)
  expect(await keyring.isAvailable()).toBe(true)
  expect(await keyring.decrypt(await keyring.encrypt('token'))).toBe('token')
})

it('offers to continue without a keyring that never answers', async () => {
  const keyring = keyringOf({ isAsyncEncryptionAvailable: () => new Promise(() => undefined) } as SafeStorage)
  const askAsync = vi.fn(async () => 0)
  const vault = await openVault('/nonexistent/logins.json', keyring, { askAsync }, () => undefined)
  expect(askAsync).toHaveBeenCalledWith(
    expect.objectContaining({ message: 'Waiting for the system keyring…' }),
  )
  expect(vault.protection).toBe('none')
})
