import * as fc from 'fast-check'
import ignore from 'ignore'
import { describe, expect, it } from 'vitest'
import { UploadRules } from '../../contract/workload/upload-rules.ts'

const readIgnores = (text: string) => (at: string, isDirectory: boolean) =>
  new UploadRules('', text).exclusion(at, isDirectory) !== undefined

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
  ])('applies the .gitignore pattern %j to %j (ignored: %s)', (rules, name, ignored) => {
    expect(readIgnores(rules)(name, false)).toBe(ignored)
  })

  it('matches random .gitignore patterns in the same way as the npm package `ignore`', async () => {
    const text = (...units: string[]) =>
      fc.string({ unit: fc.constantFrom(...units), minLength: 1, maxLength: 4 })
    const pattern = text('a', 'b', 'a.', '/', '*', '**', '?', '[ab]', '[!a]', '[', '\\*', '+', ' ')
    const path = fc.array(text('a', 'b', 'a.', '+', '*', ' '), { minLength: 1, maxLength: 3 })
    const agrees = fc.property(pattern, fc.array(path, { minLength: 10 }), (glob, paths) => {
      const ours = readIgnores(`/a/${glob}`)
      const plain = ignore({ ignorecase: false }).add(`/a/${glob}`)
      for (const at of paths.map((names) => `a/${names.join('/')}`))
        expect(ours(at, false)).toBe(plain.ignores(at))
    })
    await fc.assert(agrees, { numRuns: 300, seed: 1 })
  })

  it('a .gitignore pattern with a trailing slash matches only directories', () => {
    const ignores = readIgnores('build/')
    expect([ignores('build', true), ignores('build', false)]).toEqual([true, false])
  })
})
