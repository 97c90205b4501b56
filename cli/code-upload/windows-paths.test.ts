import { expect, it } from 'vitest'
import { withLinuxPaths } from './windows-paths.ts'

const entries = ['src', 'src/t.py', 'configs', 'configs/a.yaml', '我的 数据/a.csv'].map((path) => ({ path }))
function convert(given: string | string[], workdir?: string) {
  let said = ''
  const terminal = { err: (text: string) => void (said += text) }
  return { command: withLinuxPaths(terminal, given, { root: 'C:\\work', entries }, workdir), said }
}

it.each([
  ['.\\src\\t.py', './src/t.py'],
  ['--config=configs\\a.yaml', '--config=configs/a.yaml'],
  ['+data.file=我的 数据\\a.csv', '+data.file=我的 数据/a.csv'],
  ['.\\configs\\', './configs/'],
  ['SRC\\T.py', '/code/src/t.py'],
  ['c:\\Work\\src\\t.py', '/code/src/t.py'],
  ['..\\configs\\a.yaml', '../configs/a.yaml', '/code/src'],
])('converts the Windows path %s, and says so', (given, expected, workdir = '/code') => {
  expect(convert([given], workdir)).toEqual({ command: [expected], said: expect.stringMatching(/^Using /) })
})

it.each([
  'src\\.',
  'src\\..',
  '.\\.',
  'src\\\\',
  'src\\d+',
  '--sep=\\t',
  '\\',
  '{"a":"src\\t.py"}',
  "open('src\\t.py')",
])('passes the argument %s unchanged', (word) =>
  expect(convert([word])).toEqual({ command: [word], said: '' }),
)

it.each(['D:\\work\\src\\t.py', '--out=.\\runs\\a'])('warns of %s, which is not in the upload', (word) => {
  expect(convert([word])).toEqual({ command: [word], said: expect.stringMatching(/^warning: /) })
})

it('converts only whole words of a shell line', () => {
  const rest = String.raw`; echo 'see src\t.py' src\ x | grep "src\."`
  expect(convert(String.raw`python .\src\t.py --data="我的 数据\a.csv"` + rest).command).toBe(
    `python ./src/t.py --data="我的 数据/a.csv"${rest}`,
  )
})
