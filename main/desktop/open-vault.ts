import { setTimeout as sleep } from 'node:timers/promises'
import type { Report } from './failures.ts'
import { type Keyring, Vault } from './vault.ts'
import type { AppWindow } from './window.ts'

const askAfterMs = 2000

/** Opens the saved logins. A keyring that is locked or broken may never answer, so the user can continue without it. */
export async function openVault(
  file: string,
  keyring: Keyring,
  window: Pick<AppWindow, 'askAsync'>,
  report: Report,
): Promise<Vault> {
  const answered = new AbortController()
  const { signal } = answered
  const skipped = sleep(askAfterMs, undefined, { signal }).then(() =>
    window.askAsync({
      message: 'Waiting for the system keyring…',
      detail: 'Unlock the keyring to use your saved logins. Without it, you must log in again.',
      buttons: ['Continue without keyring'],
      signal,
    }),
  )
  const opened = Vault.open(file, keyring, process.platform, report).catch((error: unknown) =>
    report('The system keyring is not working. Logins will not be saved.', error),
  )
  const vault = await Promise.race([opened, skipped]).finally(() => answered.abort())
  if (vault instanceof Vault) return vault
  return Vault.open(file, { ...keyring, isAvailable: async () => false }, process.platform, report)
}
