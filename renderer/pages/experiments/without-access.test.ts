import { expect, test } from 'vitest'
import { withoutAccess } from './without-access.ts'

test("drops the secrets and volumes that another user's spec would take from whoever runs it again", () => {
  const url = 'https://example.com/x.git'
  const spec = {
    command: 'true',
    code: { url, secret: 'github' },
    secrets: ['hf'],
    volumes: ['home:/h'],
    mounts: ['/data'],
  }
  expect(withoutAccess(spec)).toEqual({ command: 'true', code: { url } })
})
