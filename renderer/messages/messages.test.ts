import { globSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test, vi } from 'vitest'

// Expose both languages of each message.
vi.mock(import('./language.ts'), async (original) => ({
  ...(await original()),
  texts: (pairs) => pairs as never,
}))

const files = globSync('*.ts', { cwd: import.meta.dirname }).filter(
  (file) => !/\.test\.ts$|^language/.test(file),
)

type Text = string | ((...values: unknown[]) => string)
const render = (text: Text) => (typeof text === 'string' ? text : text('2', '2', '2', '2'))

describe('translations', () => {
  test.each(files)('has every message of %s in English and Chinese', async (file) => {
    const tables = (await import(path.join(import.meta.dirname, file))) as Record<
      string,
      Record<string, [Text, Text]>
    >
    for (const table of Object.values(tables))
      for (const [name, [en, zh]] of Object.entries(table)) {
        expect(render(en), name).toMatch(/^[^\p{Script=Han}]+$/u)
        // Names such as GPU may stay untranslated, but sentences may not.
        expect(render(zh), name).toMatch(/\p{Script=Han}|^[^a-z]*$|^\S+$/u)
        expect(parts(render(zh)), name).toEqual(parts(render(en)))
      }
  })
})

/** Returns the RichText placeholders, which must match in both languages. */
const parts = (text: string) => [...text.matchAll(/\{\w+\}/g)].map(([part]) => part).sort()
