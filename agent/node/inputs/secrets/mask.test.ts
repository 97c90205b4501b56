import { expect, test } from 'vitest'
import { mask } from './mask.ts'

const secrets = ['', 'p@ss/1\n', 'correct-horse-battery-staple', '{"user": "ana", "pass": "hunter22"}']

test.each([
  ['bad p@ss/1, p%40ss%2F1', 'bad ***, ***'],
  ['wrapped correct-ho rse-battery-staple.', 'wrapped ***.'],
  ['shortened correct-horse-b...', 'shortened ***...'],
  ["login 'hunter22' failed", "login '***' failed"],
  ['https://ana:other@host/a?token=abcdef&b=1', 'https://***@host/a?token=***&b=1'],
  [`bad hf_${'aB'.repeat(17)}`, 'bad ***'],
])('masks the secret in %j', async (text, masked) => {
  expect(await mask(text, secrets)).toBe(masked)
})

test.each([
  'runs/llama-3-8b-instruct_lr1e-4_bs32_seed0/last.pt',
  '_ZN3c104cuda20CUDACachingAllocator9allocatorE',
])('does not take %s for a secret', async (text) => {
  expect(await mask(text, secrets)).toBe(text)
})
