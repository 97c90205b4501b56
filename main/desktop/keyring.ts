import type { SafeStorage } from 'electron'
import type { Keyring } from './vault.ts'

/** The calls that Electron 46 removed. They block while the keyring is locked. */
interface BlockingStorage {
  isEncryptionAvailable(): boolean
  encryptString(text: string): Buffer
  decryptString(data: Buffer): string
}

/** Prefers the asynchronous calls, which Electron 41 lacks. */
export function keyringOf(storage: SafeStorage): Keyring {
  const backend = () => storage.getSelectedStorageBackend()
  if (typeof storage.isAsyncEncryptionAvailable === 'function')
    return {
      backend,
      isAvailable: () => storage.isAsyncEncryptionAvailable(),
      encrypt: (text) => storage.encryptStringAsync(text),
      decrypt: async (data) => (await storage.decryptStringAsync(data)).result,
    }
  const blocking = storage as unknown as BlockingStorage
  return {
    backend,
    isAvailable: async () => blocking.isEncryptionAvailable(),
    encrypt: async (text) => blocking.encryptString(text),
    decrypt: async (data) => blocking.decryptString(data),
  }
}
