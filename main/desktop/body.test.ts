import { expect, it } from 'vitest'
import { readBody } from './body.ts'

it("passes a small file on as a Blob, which gets the CLI's timeout for uploads", async () => {
  const body = () => new Blob(['data']).stream()
  expect(await readBody(body(), 'application/octet-stream')).toBeInstanceOf(Blob)
  expect(await readBody(body(), 'application/json')).toBeInstanceOf(Uint8Array)
})
