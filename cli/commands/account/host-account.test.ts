import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import type { Client } from '../../../contract/index.ts'
import type { Terminal } from '../../terminal.ts'
import { offerHostAccount } from './host-account.ts'

const offer = { uid: 1500, groups: [{ gid: 2001, name: 'vision' }] }
const client = { call: async () => ({ offer, notes: [] }) } as unknown as Client

test.for([
  { answer: 'y', interactive: true, granted: { uid: 1500, groups: [2001] } },
  { answer: '', interactive: true, granted: {} },
  { answer: 'y', interactive: false, granted: {} },
])(
  'grants a host account only after a yes on a terminal ($answer, $interactive)',
  async ({ answer, interactive, granted }) => {
    const stdin = new Readable({ read: () => undefined })
    stdin.push(`${answer}\n`)
    const terminal = { stdin, interactive, err: () => undefined } as unknown as Terminal
    expect(await offerHostAccount(terminal, client, 'ana', false)).toEqual(granted)
  },
)
