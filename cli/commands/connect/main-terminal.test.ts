import { expect, it } from 'vitest'
import { detachKeys } from './main-terminal.ts'

function type(...chunks: string[]) {
  const filter = detachKeys()
  return chunks.map((chunk) => filter(Buffer.from(chunk))).map((keys) => keys && Buffer.from(keys).toString())
}

it('detaches on Ctrl-P Ctrl-Q, whether the keys arrive together or not', () => {
  expect(type('\u0010\u0011')).toEqual([undefined])
  expect(type('ls\u0010', '\u0011')).toEqual(['ls', undefined])
})

it('passes Ctrl-P and Ctrl-Q to the program when they are not the detach keys', () => {
  expect(type('\u0010', 'é', '\u0011')).toEqual(['', '\u0010é', '\u0011'])
  expect(type('\u0010\u0010', '\u0011')).toEqual(['\u0010\u0010', '\u0011'])
})
