import { expect, test } from 'vitest'
import { DockerIgnore } from './dockerignore.ts'

test.each([
  ['*.pt', 'a.pt', 'runs/a.pt'],
  ['**/*.py[co]', 'a/b/c.pyc', 'a/b/c.py'],
  ['./data/\r\n', 'data/a/b', 'database'],
  ['/data\n!data/small', 'data/large', 'data/small/a'],
  ['#a\nc++?', 'c++1', '#a'],
])('the .dockerignore %j excludes %s, but not %s', (text, excluded, included) => {
  expect([excluded, included].map((path) => new DockerIgnore(text).excludes(path))).toEqual([true, false])
})
