import { describe, expect, it } from 'vitest'
import { UploadRules } from '../../contract/workload/upload-rules.ts'

const readIgnores = (text: string) => (at: string, isFolder: boolean) =>
  new UploadRules('', text).exclusion(at, isFolder) !== undefined

describe('ignore rules', () => {
  it.each([
    ['*.pt', 'a/b/model.pt', true],
    ['*.pt', 'model.pt.txt', false],
    ['/data', 'data', true],
    ['/data', 'src/data', false],
    ['out/*.log', 'out/a.log', true],
    ['out/*.log', 'out/x/a.log', false],
    ['out/**/a.log', 'out/a.log', true],
    ['out/**', 'out/x/y', true],
    ['**/cache', 'a/b/cache', true],
    ['run?.txt', 'run1.txt', true],
    ['run[0-3].txt', 'run4.txt', false],
    ['run[!0-3].txt', 'run4.txt', true],
    ['# comment', '# comment', false],
    ['\\#file', '#file', true],
    ['a.b', 'axb', false],
    ['(x)', '(x)', true],
    ['*\n!keep.me', 'keep.me', false],
  ])('%j on %j: %s', (rules, name, ignored) => {
    expect(readIgnores(rules)(name, false)).toBe(ignored)
  })

  it('means folders alone by a slash at the end', () => {
    const ignores = readIgnores('build/')
    expect([ignores('build', true), ignores('build', false)]).toEqual([true, false])
  })
})
