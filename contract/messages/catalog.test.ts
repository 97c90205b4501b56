import { expect, test } from 'vitest'
import { catalog, type Message, templates } from './catalog.ts'

const { message, render } = catalog({
  ...templates({ full: ['disk full', '磁盘已满'] }),
  ...templates({
    failed: [
      ({ name, causes }: { name: string; causes: readonly string[] }) =>
        `${name} failed: ${causes.join(', ')}`,
      ({ name, causes }) => `${name} 失败：${causes.join('，')}`,
    ],
  }),
})

test('translates a stored status message, including its nested messages, to English or Chinese', () => {
  const stored = JSON.stringify(message('failed', { name: 'bert', causes: [message('full'), 'EIO'] }))
  expect(render(JSON.parse(stored) as Message)).toBe('bert failed: disk full, EIO')
  expect(render(JSON.parse(stored) as Message, 'zh')).toBe('bert 失败：磁盘已满，EIO')
})

test.for(['newer.key', 'constructor'])(
  'shows the translation key %s itself when it has no translation',
  (key) => {
    expect(render({ key })).toBe(key)
  },
)
