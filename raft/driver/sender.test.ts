import { expect, test } from 'vitest'
import type { Member } from './member.ts'
import { Sender } from './sender.ts'
import type { Snapshots } from './snapshots.ts'
import type { AppendMessage, Message } from '../core/types.ts'

/** Creates a sender with a manual timer, and records the messages that it sends. */
function manualSender() {
  const sent: Message[] = []
  let timer: (() => void) | undefined
  const member = {
    o: { id: 1, transport: { send: (messages: readonly Message[]) => sent.push(...messages) } },
    env: {
      after: (_ms: number, f: () => void) => {
        timer = f
        return () => (timer = undefined)
      },
    },
    node: { status: () => ({ progress: new Map() }) },
    metrics: { messagesOut: 0 },
  }
  const sender = new Sender(member as unknown as Member, {} as Snapshots)
  return { sender, sent, pass: () => timer?.(), waits: () => timer !== undefined }
}

const append = (to: number, commit: number, entries = 0): AppendMessage => ({
  type: 'append',
  from: 1,
  to,
  term: 2,
  prevIndex: 5,
  prevTerm: 2,
  commit,
  entries: Array.from({ length: entries }, (_, i) => ({
    term: 2,
    index: 6 + i,
    kind: 'normal',
    data: new Uint8Array(1),
  })),
})

test('briefly delays a Raft message that only updates the commit index', () => {
  const { sender, sent, pass, waits } = manualSender()
  sender.send([append(2, 5), append(3, 5)])
  expect(sent).toEqual([])
  pass()
  expect(sent).toEqual([append(2, 5), append(3, 5)])
  expect(waits()).toBe(false)
})

test('sends no separate Raft commit message when new entries go to the same follower', () => {
  const { sender, sent, pass } = manualSender()
  sender.send([append(2, 5), append(3, 5)])
  sender.send([append(2, 5, 1)])
  expect(sent).toEqual([append(2, 5, 1)])
  pass()
  expect(sent).toEqual([append(2, 5, 1), append(3, 5)])
})

test('sends the Raft commit index immediately to a follower whose client is waiting', () => {
  const { sender, sent } = manualSender()
  sender.awaits(3, 6)
  sender.send([append(2, 5, 1), append(3, 5, 1)])
  sender.send([append(2, 6), append(3, 6)])
  expect(sent.slice(2)).toEqual([append(3, 6)])
  sender.send([append(3, 7)])
  expect(sent.slice(3), 'no client waits for later commits').toEqual([])
})

test("sends the latest Raft commit index before answering a follower's read request", () => {
  const { sender, sent } = manualSender()
  const reply: Message = { type: 'readIndexReply', from: 1, to: 2, term: 2, id: 'r', index: 5 }
  sender.send([append(2, 5), append(3, 5)])
  sender.send([reply])
  expect(sent).toEqual([append(2, 5), reply])
})

test('a Raft leader sends heartbeats and entries without delay, and never to itself', () => {
  const { sender, sent, waits } = manualSender()
  const heartbeat: Message = { type: 'heartbeat', from: 1, to: 2, term: 2, commit: 5, read: 0 }
  sender.send([heartbeat, append(3, 5, 2), append(1, 5, 1)])
  expect(sent).toEqual([heartbeat, append(3, 5, 2)])
  expect(waits()).toBe(false)
})

test('flushing the Raft send queue sends all delayed commit index updates', () => {
  const { sender, sent, waits } = manualSender()
  sender.send([append(2, 5)])
  sender.release()
  expect(sent).toEqual([append(2, 5)])
  expect(waits()).toBe(false)
})
