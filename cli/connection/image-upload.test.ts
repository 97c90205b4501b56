import { mkdtemp, open, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { openImageFile } from './image-upload.ts'

test('reads an image archive that is larger than 4 GiB, also inside a pack', async () => {
  const directory = await mkdtemp(path.join(os.tmpdir(), 'image-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const file = path.join(directory, 'sparse.tar')
  const at = 5 * 1024 ** 3
  const handle = await open(file, 'w')
  await handle.write('image and more', at).finally(() => handle.close())
  expect(openImageFile(file).size).toBe(at + 14)
  const inside = openImageFile(file, { offset: 512, bytes: at - 512 + 5 })
  expect(await inside.slice(at - 512, at).text()).toBe('image')
})
