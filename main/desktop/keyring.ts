import type { SafeStorage } from 'electron'
import type { Keyring } from './vault.ts'

/** Prefers the asynchronous calls, which Electron 41 lacks. The others block while the keyring is locked. */
export function keyringOf(storage: SafeStorage): Keyring {
  const backend = () => storage.getSelectedStorageBackend()
  if (typeof storage.isAsyncEncryptionAvailable === 'function')
    return {
      backend,
      isAvailable: () => storage.isAsyncEncryptionAvailable(),
      encrypt: (text) => storage.encryptStringAsync(text),
      decrypt: async (data) => (await storage.decryptStringAsync(data)).result,
    }
  return {
    backend,
    isAvailable: async () => storage.isEncryptionAvailable(),
    encrypt: async (text) => storage.encryptString(text),
    decrypt: async (data) => storage.decryptString(data),
  }
}
