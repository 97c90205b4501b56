import { describe, expect, it } from 'vitest'
import { ProblemError } from '../../contract/api/problem.ts'
import { channelNames } from './names.ts'
import { makeDesktopApi } from './preload.ts'
import { type Handlers, type IpcEvent, serveBridge } from './serve.ts'

type Listener = (event: IpcEvent, argument: unknown) => Promise<unknown>
const ours: IpcEvent = { senderFrame: { url: 'app://console/experiments', parent: null } }

/** Creates the bridge on a fake ipcMain, with handlers that record their arguments. */
function bridge(handlers: Partial<Handlers> = {}) {
  const listeners = new Map<string, Listener>()
  const calls: unknown[] = []
  const echo = (argument: unknown) => {
    calls.push(argument)
    return Promise.resolve({ connections: [] })
  }
  const all = Object.fromEntries(channelNames.map((name) => [name, echo])) as unknown as Handlers
  serveBridge({ handle: (name, listener) => void listeners.set(name, listener) }, { ...all, ...handlers })
  const invoke = (name: string, argument: unknown, event = ours) =>
    listeners.get(name)?.(event, argument) ?? Promise.reject(new Error('no such channel'))
  return { invoke, calls, names: [...listeners.keys()] }
}

describe('the bridge', () => {
  it('the desktop app exposes only the declared IPC channels to its web page', async () => {
    expect(bridge().names).toEqual([...channelNames])
    const sent: unknown[] = []
    const api = makeDesktopApi(
      (...args) => Promise.resolve(void sent.push(args)),
      () => '',
    )
    expect(Object.keys(api)).toEqual([...channelNames])
    await api['connections.use']({ id: 'c1' })
    expect(sent).toEqual([['connections.use', { id: 'c1' }]])
  })

  it('the desktop app accepts IPC calls from its own web page', async () => {
    const { invoke, calls } = bridge()
    expect(await invoke('connections.list', {})).toEqual({ ok: true, value: { connections: [] } })
    expect(calls).toEqual([{}])
  })

  it.each<[string, IpcEvent]>([
    ['a destroyed frame', { senderFrame: null }],
    ['an iframe', { senderFrame: { url: 'app://console/', parent: {} } }],
    ['another host', { senderFrame: { url: 'app://console.evil/', parent: null } }],
    ['another scheme', { senderFrame: { url: 'https://console/', parent: null } }],
    ['a frame without a URL', { senderFrame: { url: '', parent: null } }],
  ])('rejects an Electron IPC call from %s', async (_, event) => {
    const { invoke, calls } = bridge()
    expect(await invoke('connections.list', {}, event)).toMatchObject({
      ok: false,
      error: { code: 'forbidden' },
    })
    expect(calls).toEqual([])
  })

  it.each([
    ['connections.list', { extra: 1 }],
    ['connections.list', undefined],
    ['connections.use', { id: '' }],
    ['connections.use', { id: 'a', token: 'b' }],
    ['connections.add', { address: 'a', fingerprint: 'XYZ' }],
    ['connections.inspect', { address: 'a'.repeat(8001) }],
    ['links.open', { url: 5 }],
  ])('rejects the Electron IPC call %s with the argument %j', async (name, argument) => {
    const { invoke, calls } = bridge()
    expect(await invoke(name, argument)).toMatchObject({ ok: false, error: { code: 'invalid_request' } })
    expect(calls).toEqual([])
  })

  it("a failed Electron IPC call returns the error's code, message and hint", async () => {
    const { invoke } = bridge({
      'connections.use': () => Promise.reject(new ProblemError('not_found', 'none', { hint: 'look' })),
      'connections.list': () => Promise.reject(new Error('broken')),
    })
    expect(await invoke('connections.use', { id: 'a' })).toEqual({
      ok: false,
      error: { code: 'not_found', message: 'none', hint: 'look' },
    })
    expect(await invoke('connections.list', {})).toMatchObject({
      error: { code: 'internal', message: 'broken' },
    })
  })
})
