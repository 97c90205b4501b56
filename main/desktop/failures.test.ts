import { expect, it } from 'vitest'
import { createReport } from './failures.ts'

it('logs every failure, and shows a repeated one in a single dialog without secrets', () => {
  const logged: string[] = []
  const shown: string[][] = []
  const report = createReport(
    (line) => logged.push(line),
    (...texts) => new Promise(() => shown.push(texts)),
  )
  report('It failed.', 'no sdc_abc')
  report('It failed.', 'again')
  expect(logged).toHaveLength(2)
  expect(shown).toEqual([['It failed.', 'no sdc_[secret]']])
})
