import { render } from 'svelte/server'
import { expect, test } from 'vitest'
import ProblemView from './ProblemView.svelte'

const shown = (message: string, hint: string) =>
  render(ProblemView, { props: { problem: { message, hint, code: 'never_fits' } } }).body.replaceAll(
    /<!--.*?-->/g,
    '',
  )

test('the console renders commands in an error hint as code', () => {
  expect(shown('no room', '`submarine node get NAME` says what it has.')).toMatch(
    /<code[^>]*>submarine node get NAME<\/code> says what it has\./,
  )
})

test('does not treat braces in an error message as placeholders', () => {
  expect(shown('expected {limit}', '')).toContain('expected {limit}')
})
