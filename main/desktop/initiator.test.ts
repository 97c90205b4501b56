import { expect, it } from 'vitest'
import { isOwnRequest, stamped } from './initiator.ts'

/** The headers that Electron 41 gives to a page's request. A download has none. */
const page = { accept: '*/*', 'user-agent': 'Chrome' }
const own = stamped(page, 'app://console')

it.each([
  ['a stamped POST', 'POST', own, undefined, true],
  ['a POST whose initiator is the console', 'POST', page, 'app://console', true],
  ["the app's own download", 'GET', {}, undefined, true],
  ['a resumed download', 'GET', { range: 'bytes=5-' }, undefined, true],
  ['a stamped GET with a foreign initiator', 'GET', own, 'null', false],
  ['a download with a foreign initiator', 'GET', {}, 'https://evil.example', false],
  ['a GET of a sandboxed frame', 'GET', stamped(page, 'null'), undefined, false],
  ['a GET without a frame', 'GET', stamped(page, undefined), undefined, false],
  ['a forged stamp', 'GET', { ...page, 'x-console-stamp': 'app://console' }, undefined, false],
  ['a forged origin', 'POST', { ...page, origin: 'app://console' }, undefined, false],
  ['a POST without headers', 'POST', {}, undefined, false],
])('the desktop app decides whether %s may use the login', (_, method, headers, initiatorOrigin, allowed) => {
  const request = new Request('app://console/api/v2/me', { method, headers })
  expect(isOwnRequest(Object.assign(request, initiatorOrigin ? { initiatorOrigin } : {}))).toBe(allowed)
})
