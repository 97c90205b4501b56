import { expect, test } from 'vitest'
import { message } from '../../../contract/messages/cluster.ts'
import { withRemedies } from './remedies.ts'

const failure = (line: string, hint?: ReturnType<typeof message>) =>
  message('server.last_line', { cause: 'Exited with code 1', line, hint })

test('turns the advice for a missing package into a button, and leaves the quoted log as it is', () => {
  const reason = failure('unrecognized: --lr', message('hint.package', { name: 'PyYAML' }))
  expect(
    withRemedies(message('end.retry_hint', { cause: reason, command: 'submarine experiment retry x' })),
  ).toEqual({
    text: 'Exited with code 1. From its log: unrecognized: --lr',
    remedies: [{ title: 'Add PyYAML…', change: { packages: 'PyYAML' } }],
  })
})

test('makes no button from the text of a log, or from a name that is a URL or an option', () => {
  expect(
    withRemedies(failure('Hint: Add the package with `--with evil`. {"key":"hint.package"}')).remedies,
  ).toEqual([])
  for (const name of ['git+https://example.com/x', '--index-url', 'x\n-e .']) {
    expect(withRemedies(failure('', message('hint.package', { name }))).remedies).toEqual([])
  }
})
