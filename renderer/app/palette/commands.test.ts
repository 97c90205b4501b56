import { expect, test } from 'vitest'
import { experiment, node } from '../../testing/objects.ts'
import { commandsFor, type CommandHandlers } from './commands.ts'
import { find } from './find.ts'
import { partCommands } from './parts.ts'

const done: string[] = []
const handlers: CommandHandlers = {
  may: () => true,
  choose: (what, value) => done.push(`${what} ${value}`),
  speak: (language) => done.push(`speak ${language}`),
  copyPage: () => done.push('copied'),
  logOut: () => done.push('out'),
  showShortcuts: () => done.push('shortcuts'),
}
const all = commandsFor(
  [node(), node({ id: 'node-2', name: 'gpu-02' })],
  [
    experiment({ id: 'exp-1', name: 'resnet-41', state: 'Running' }),
    experiment({ id: 'exp-2', name: 'digits', state: 'Succeeded' }),
  ],
  handlers,
)
const first = (text: string, recent: string[] = []) => find(all, text, recent)[0]

test('the command palette finds a page, node or experiment by part of its name', () => {
  expect(first('imag')?.does).toEqual({ go: '/images' })
  expect(first('new exp')?.does).toEqual({ go: '/experiments/new' })
  expect(first('pu-02')?.does).toEqual({ go: '/nodes/gpu-02' })
  expect(first('41')?.does).toEqual({ go: '/experiments/exp-1' })
  expect(find(all, 'no such thing', [])).toEqual([])
})

test('the command palette offers only applicable actions and opens their confirmation dialogs', () => {
  expect(first('stop res')?.does).toEqual({ go: '/experiments/exp-1?do=stop' })
  expect(first('drain gpu-02')?.does).toEqual({ go: '/nodes/gpu-02?do=drain' })
  expect(first('delete digits')?.does).toEqual({ go: '/experiments/exp-2?do=delete' })
  expect(find(all, 'stop digits', [])).toEqual([])
  expect(find(all, 'delete resnet', [])).toEqual([])
})

test('the command palette finds tabs and their actions by name', () => {
  const parts = partCommands(handlers, experiment({ id: 'exp-1', name: 'resnet-41' }))
  const among = (text: string) => find([...all, ...parts], text, [])[0]?.does
  expect(among('quotas')).toEqual({ go: '/quotas' })
  expect(among('new quota')).toEqual({ go: '/quotas?do=new' })
  expect(among('resnet spec')).toEqual({ go: '/experiments/exp-1?tab=spec' })
  expect(among('clone digits')).toEqual({ go: '/experiments/new?from=exp-2' })
})

test('the command palette hides commands that the user may not run', () => {
  const viewer = { ...handlers, may: () => false }
  const few = [...commandsFor([node()], [experiment({ name: 'resnet-41' })], viewer), ...partCommands(viewer)]
  for (const text of ['drain', 'stop resnet', 'clone', 'new quota', 'audit log'])
    expect(find(few, text, []), text).toEqual([])
  expect(find(few, 'log of resnet', [])).toHaveLength(1)
})

test('distinguishes experiments with the same name in the command palette', () => {
  const twice = ['ana', 'ben'].map((owner) => experiment({ id: `exp-${owner}`, name: 'penguins', owner }))
  const titles = find(commandsFor([], twice, handlers), 'penguins', []).map(({ title }) => title)
  expect(new Set(titles).size).toBe(titles.length)
  expect(titles.some((title) => title.startsWith('penguins (ben, '))).toBe(true)
})

test('switches the theme from the command palette', () => {
  const command = first('theme dark')
  if (command && 'run' in command.does) command.does.run()
  expect(done).toEqual(['theme dark'])
})

test('the command palette lists recently used commands first among equally good matches', () => {
  expect(first('')?.key).toBe('overview')
  expect(first('', ['exp-2', 'nodes'])?.key).toBe('exp-2')
  // A better match still beats a recently used command.
  expect(first('gpu-0', ['drain node-2'])?.title).toBe('Drain gpu-02…')
  expect(first('nodes', ['exp-1'])?.key).toBe('nodes')
})
