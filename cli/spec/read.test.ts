import { describe, expect, it } from 'vitest'
import { SpecError } from '../failure.ts'
import { parseSpecText } from './read.ts'

const linesOf = (job: () => unknown): readonly string[] => {
  try {
    const result = job()
    if (result instanceof SpecError) return result.lines
  } catch (error) {
    if (error instanceof SpecError) return error.lines
    throw error
  }
  throw new Error('no error')
}

describe('spec files', () => {
  it('reports the line number of each invalid field in a YAML or JSON spec', () => {
    const yaml = 'name: a\nroles:\n  worker:\n    resources:\n      gpu: many\n'
    const json = '{\n  "roles": {"worker":\n    {"resources": {"gpu": "many"}}}\n}'
    const errors = [{ pointer: '/roles/worker/resources/gpu', message: 'expected a number' }]
    expect(linesOf(() => parseSpecText(yaml, 'a.yaml').explain(errors))[0]).toMatch(/^a.yaml:5:12 {2}roles\./)
    expect(linesOf(() => parseSpecText(json, 'a.json').explain(errors))[0]).toMatch(/^a.json:3:27 {2}roles\./)
  })

  it('sorts spec errors by line', () => {
    const errors = ['/timeout', '/name', '/tags'].map((pointer) => ({ pointer, message: 'm' }))
    const lines = linesOf(() => parseSpecText('name: a\ntags: b\ntimeout: c\n', 'f').explain(errors))
    expect(lines.map((line) => line.split(' ')[0])).toEqual(['f:1:7', 'f:2:7', 'f:3:10'])
  })

  it('reports a missing spec field at the line and column of its nearest parent', () => {
    const file = parseSpecText('env:\n  a/b: 1\nroles: {}\n', 'f')
    const at = (pointer: string) => linesOf(() => file.explain([{ pointer, message: 'm' }]))[0]?.split(' ')[0]
    expect(at('/env/a~1b')).toBe('f:2:8')
    expect(at('/roles/worker/command')).toBe('f:3:8')
    expect(at('')).toBe('f:1:1')
  })

  it.each([
    ['a: [1', /^f:1:\d+/],
    ['a: 1\na: 2', /^f:2:1/],
    ['a: 1\n---\nb: 2', /^f:2:1/],
    ['a: !!js/function "x"\n\tb: 1', /^f:2:1/],
  ])('reports the position of the syntax error in the YAML %j', (text, place) => {
    expect(linesOf(() => parseSpecText(text, 'f'))[0]).toMatch(place)
  })

  it("does not convert a spec's environment variables to numbers when they look numeric", () => {
    const text =
      'cpu: 3.10\nenv: { A: 3.10, B: 0012, C: 0x1F, D: 12345678901234567890, E: True, F: x }\nroles:\n  w: { env: { G: 1e-5 } }'
    expect(parseSpecText(text, 'f').input).toEqual({
      cpu: 3.1,
      env: { A: '3.10', B: '0012', C: '0x1F', D: '12345678901234567890', E: 'True', F: 'x' },
      roles: { w: { env: { G: '1e-5' } } },
    })
  })

  it('rejects a spec file with several YAML documents', () => {
    expect(linesOf(() => parseSpecText('a: 1\n---\nb: 2', 'f'))).toEqual([
      'f:2:1  multiple YAML documents are not supported; use one file for each',
    ])
  })

  it('rejects a YAML alias bomb', () => {
    const bomb = ['a: &a [x,x,x,x,x,x,x,x,x]']
    for (let i = 0; i < 8; i++) {
      const from = 'abcdefghi'[i] ?? ''
      const to = 'abcdefghi'[i + 1] ?? ''
      bomb.push(`${to}: &${to} [${Array(9).fill(`*${from}`).join(',')}]`)
    }
    expect(() => parseSpecText(bomb.join('\n'), 'f')).toThrow(SpecError)
  })
})
