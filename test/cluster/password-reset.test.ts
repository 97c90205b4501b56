import { existsSync } from 'node:fs'
import { readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createClient } from '../../contract/index.ts'
import { Lab, password } from './lab.ts'

it('lets root on a node reset the admin password', async () => {
  const lab = await Lab.start({ agents: 2 })
  onTestFinished(() => lab.stop())
  const learner = lab.agents[1]!
  const result = join(learner.data, 'one-time-password')
  const clientOf = (token?: string) =>
    createClient((path, init) =>
      fetch(learner.url + path, {
        ...init,
        headers: { ...(init.headers as object), ...(token && { authorization: `Bearer ${token}` }) },
      }),
    )
  const logIn = (password: string) => clientOf().call('login.create', { body: { user: 'admin', password } })

  await writeFile(join(learner.data, 'reset-password'), 'admin\n')
  await learner.kill('SIGTERM')
  await learner.start()

  await expect.poll(() => readFile(result, 'utf8')).toMatch(/^\S+\n$/)
  expect((await stat(result)).mode & 0o777).toBe(0o600)
  expect(existsSync(join(learner.data, 'reset-password'))).toBe(false)
  await expect(logIn(password)).rejects.toMatchObject({ code: 'bad_credentials' })
  const oneTime = (await readFile(result, 'utf8')).trim()
  const { token } = await logIn(oneTime)
  await clientOf(token).call('me.set_password', { body: { old: oneTime, new: password } })
  const { items } = await clientOf(token).call('audit.list', { query: {} })
  expect(JSON.stringify(items)).toContain('user.password_reset')
})
