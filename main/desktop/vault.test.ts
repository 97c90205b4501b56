import { mkdtemp, readFile, rm, stat } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type Keyring, Vault, vaultHandlers } from './vault.ts'

/** A fake keyring that encrypts by reversing the text. */
const keyring = (backend: string, isAvailable = true): Keyring => ({
  isAvailable: async () => isAvailable,
  backend: () => backend,
  encrypt: async (text) => Buffer.from([...text].toReversed().join('')),
  decrypt: async (data) => [...data.toString()].toReversed().join(''),
})

let dir: string
const file = () => path.join(dir, 'data/logins.json')
const open = (backend = 'basic_text', platform: NodeJS.Platform = 'linux') =>
  Vault.open(file(), keyring(backend), platform)
beforeEach(async () => {
  dir = await mkdtemp(path.join(os.tmpdir(), 'submarine-vault-'))
})
afterEach(() => rm(dir, { recursive: true, force: true }))

describe('saved logins', () => {
  it('the desktop app stores login tokens in a 0600 file, encrypted with the OS keyring', async () => {
    const vault = await open('gnome_libsecret')
    expect(vault.protection).toBe('keyring')
    vault.set('c1', 'sdc_one')
    vault.set('c2', 'sdc_two')
    vault.delete('c2')
    await vault.saved()
    expect((await stat(file())).mode & 0o777).toBe(0o600)
    expect(await readFile(file(), 'utf8')).not.toContain('sdc_one')
    const next = await open('gnome_libsecret')
    expect([next.get('c1'), next.get('c2')]).toEqual(['sdc_one', undefined])
  })

  it.each([
    ['basic_text', true],
    ['unknown', true],
    ['gnome_libsecret', false],
  ])(
    'writes no token to disk without a secure keyring (backend %s, available: %s)',
    async (backend, available) => {
      const vault = await Vault.open(file(), keyring(backend, available), 'linux')
      vault.set('c1', 'sdc_one')
      await vault.saved()
      expect([vault.protection, vault.get('c1')]).toEqual(['none', 'sdc_one'])
      await expect(stat(file())).rejects.toMatchObject({ code: 'ENOENT' })
    },
  )

  it('the desktop app always treats the macOS keychain as secure storage for login tokens', async () => {
    expect((await open('basic_text', 'darwin')).protection).toBe('keyring')
  })

  it("the desktop app's passphrase-protected logins open only with the correct passphrase", async () => {
    const vault = await open()
    vault.set('c1', 'sdc_one')
    const bridge = vaultHandlers(vault)
    expect(await bridge['vault.protect']({ passphrase: 'correct horse' })).toEqual({
      protection: 'passphrase',
    })
    expect(await readFile(file(), 'utf8')).not.toContain('sdc_one')

    const next = await open()
    const nextBridge = vaultHandlers(next)
    expect([next.protection, next.get('c1')]).toEqual(['locked', undefined])
    await expect(nextBridge['vault.unlock']({ passphrase: 'wrong horse' })).rejects.toMatchObject({
      code: 'bad_credentials',
    })
    // A login while the vault is locked must not overwrite the saved tokens.
    next.set('c2', 'sdc_two')
    expect(await nextBridge['vault.unlock']({ passphrase: 'correct horse' })).toEqual({
      protection: 'passphrase',
    })
    expect([next.get('c1'), next.get('c2')]).toEqual(['sdc_one', 'sdc_two'])

    expect(await nextBridge['vault.forget']({})).toEqual({ protection: 'none' })
    expect((await open()).protection).toBe('none')
  })

  it('the desktop app starts without saved logins when the OS keyring cannot decrypt them', async () => {
    const vault = await open('kwallet6')
    vault.set('c1', 'sdc_one')
    await vault.saved()
    const broken = { ...keyring('kwallet6'), decrypt: () => Promise.reject(new Error('no such key')) }
    expect((await Vault.open(file(), broken, 'linux')).get('c1')).toBeUndefined()
  })
})
