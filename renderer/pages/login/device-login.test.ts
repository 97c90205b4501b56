import { expect, test } from 'vitest'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { Api } from '../../api/client.ts'
import { logInWithDeviceCode } from './device-login.ts'

const provider = { name: 'google', title: 'Google' }
const begun = { user_code: 'AB-CD', interval: 5, expires_at: '2099-01-01T00:00:00Z', handle: 'h' }
const ana = { user: 'ana', role: 'member', token: '', expires_at: '2099-01-01T00:00:00Z' }

/** Returns a fake API that gives these responses in order. */
function answers(...all: unknown[]) {
  const call = async () => {
    const next = all.shift()
    if (next instanceof Error) throw next
    return next
  }
  return { call } as unknown as Api
}

test("an OAuth device login polls at the provider's interval until the user confirms the code", async () => {
  const shown: string[] = []
  const waits: number[] = []
  const api = answers(begun, { login: null, interval: 10 }, { login: ana, interval: 10 })
  const show = ({ user_code }: { user_code: string }) => shown.push(user_code)
  const wait = async (ms: number) => void waits.push(ms)
  expect(await logInWithDeviceCode(api, provider, show, new AbortController().signal, wait)).toEqual(ana)
  expect([shown, waits]).toEqual([['AB-CD'], [5_000, 10_000]])
})

test('an OAuth device login shows an error when its code expires, but not when the user cancels', async () => {
  const late = answers({ ...begun, expires_at: '2000-01-01T00:00:00Z' })
  const { signal } = new AbortController()
  await expect(logInWithDeviceCode(late, provider, () => undefined, signal)).rejects.toThrow('code expired')
  expect(
    await logInWithDeviceCode(answers(begun), provider, () => undefined, AbortSignal.abort()),
  ).toBeUndefined()
})

test('suggests a browser login when the identity provider does not support OAuth device login', async () => {
  const api = answers(new ProblemError('unsupported', 'no devices'))
  const { signal } = new AbortController()
  const refused = logInWithDeviceCode(api, provider, () => undefined, signal)
  await expect(refused).rejects.toMatchObject({
    message: expect.stringContaining('only from a browser') as string,
  })
})
