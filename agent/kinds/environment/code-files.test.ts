import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { selectProject } from '../../../contract/kernels/project.ts'
import { tarEnd, tarHeader, tarPadding } from '../../../contract/trees/tar-writer.ts'
import { openCode } from './code-files.ts'
import { inputsOf } from './project-inputs.ts'

function openArchive(files: Record<string, string>) {
  const parts = Object.entries(files).flatMap(([path, text]) => [
    tarHeader({ path, type: 'File', mode: 0o644, size: text.length, mtime: new Date(0) }),
    Buffer.from(text),
    tarPadding(text.length),
  ])
  const body = Readable.from([Buffer.concat([...parts, tarEnd])])
  const deps = { cluster: { state: () => ({ blobs: new Map() }) }, blobs: { open: async () => ({ body }) } }
  return openCode(deps as unknown as Parameters<typeof openCode>[0], 'digest')
}

async function scan(files: Record<string, string>, onOpen?: () => void) {
  const code = await openArchive(files)
  const project = await selectProject(code, { command: ['true'] })
  if (!project) throw new Error('No project was found.')
  onOpen?.()
  return inputsOf(code, project, [])
}

test('lets the event loop run while it scans a few very long lines of requirements', async () => {
  let hasRun = false
  await scan({ 'requirements.txt': `${'b '.repeat(1999)}\n`.repeat(50) }, () =>
    setImmediate(() => (hasRun = true)),
  )
  expect(hasRun).toBe(true)
})

test('refuses a local package whose directory has a very long path', async () => {
  const directory = 'a/'.repeat(300)
  await expect(scan({ 'requirements.txt': directory, [`${directory}setup.py`]: '' })).rejects.toThrow(
    '512 characters',
  )
})

test('finds requirements/base.txt in a code archive', async () => {
  expect((await scan({ 'requirements/base.txt': 'six' })).lines).toEqual(['six'])
})

test.each([
  ['-r lists/base', 'lists/base'],
  ['3rdparty/tool', '3rdparty/tool/a.py'],
  ['"./my tools/tool"', 'my tools/tool/a.py'],
])('notices with the requirement %s that %s has changed in a code archive', async (line, file) => {
  const files = { 'requirements.txt': line, '3rdparty/tool/setup.py': '', 'my tools/tool/setup.py': '' }
  expect(await scan({ ...files, [file]: 'a' })).not.toEqual(await scan({ ...files, [file]: 'b' }))
})
