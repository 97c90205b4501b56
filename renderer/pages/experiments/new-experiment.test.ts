import { expect, test } from 'vitest'
import type { Api } from '../../api/client.ts'
import { Drafts } from '../../state/drafts.ts'
import type { Uploads } from '../../state/uploads.svelte.ts'
import { NewExperiment } from './new-experiment.svelte.ts'

test('the experiment form discards a dry-run result and checks again after the spec is edited', async () => {
  const commands: string[] = []
  const answers: ((reply: object) => void)[] = []
  const api = {
    call: (_: string, { body }: { body: { command: string } }) => {
      commands.push(body.command)
      return new Promise((resolve) => answers.push(resolve))
    },
  } as unknown as Api
  const form = new NewExperiment(api, {} as Uploads, new Drafts('ana', ''))
  form.type('name: a\ncommand: first')
  const checked = form.checkQuietly()
  form.type('name: a\ncommand: second')
  // The debounce delay ends while the first request is still in flight.
  await form.checkQuietly()
  answers[0]?.({ plan: null, spec: { roles: {} } })
  await expect.poll(() => commands).toEqual(['first', 'second'])
  expect(form.plan).toBeUndefined()
  answers[1]?.({ plan: null, spec: { roles: {} } })
  await checked
  expect(form.plan).toBeNull()
})

test("editing an experiment's YAML keeps its uploaded code unless the code URL changes", () => {
  const form = new NewExperiment({} as Api, {} as Uploads, new Drafts('ana', ''))
  const code = { url: 'https://git.lab/a.git', upload: 'a'.repeat(64), git: { commit: 'c', dirty: false } }
  form.beginWith({ name: 'a', command: 'true', code })
  form.type(form.text.replace('name: a', 'name: b'))
  expect(form.written.input).toMatchObject({ code })
  form.type(form.text.replace('a.git', 'b.git'))
  expect(form.written.input).toEqual({ name: 'b', command: 'true', code: { url: 'https://git.lab/b.git' } })
  expect(form.values.code).not.toHaveProperty('upload')
})

test('a draft that has lost its directory asks for it, instead of running without code', async () => {
  let saved = ''
  const drafts = {
    keep: (text: string) => (saved = text),
    read: () => saved,
    forget() {},
  } as unknown as Drafts
  const api = { call: async () => ({ id: 'exp-1' }) } as unknown as Api
  const first = new NewExperiment(api, {} as Uploads, drafts)
  first.beginWith({ name: 'a', command: 'true' })
  first.useFolder({ name: 'code', entries: [] } as never)
  first.tellText()
  first.keep()
  const form = new NewExperiment(api, {} as Uploads, drafts)
  form.resume()
  expect(await form.submit()).toBeUndefined()
  expect(form.errors.fields.code).toContain('Choose the directory again')
  expect(form.lacksDirectory).toBe(true)
})
