import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { droppedFolder, folderOf } from './folder.ts'
import { uploadCode } from './upload-code.ts'
import { uploadTree } from '../../../contract/trees/upload.ts'

vi.mock(import('../../../contract/trees/upload.ts'))

beforeEach(() => void vi.stubGlobal('window', {}))
afterEach(() => void vi.unstubAllGlobals())

describe('a selected directory', () => {
  const file = (webkitRelativePath: string, size = 3) =>
    Object.assign(new Blob(['x'.repeat(size)]), {
      name: webkitRelativePath.split('/').at(-1) ?? '',
      lastModified: 0,
      webkitRelativePath,
    })

  test('a directory upload in the console uses relative paths and skips .git and node_modules', async () => {
    const directory = await folderOf([
      file('proj/b/util.py'),
      file('proj/a.py', 10),
      file('proj/.git/HEAD'),
      file('proj/web/node_modules/x/index.js'),
    ])
    expect(directory).toMatchObject({ name: 'proj', bytes: 13, skipped: 2 })
    expect(directory?.entries.map(({ path }) => path)).toEqual(['a.py', 'b/util.py'])
  })

  test('a directory upload in the console skips ignored files, .env files and private keys', async () => {
    const text = (path: string, content: string) =>
      Object.assign(new Blob([content]), { name: '', lastModified: 0, webkitRelativePath: path })
    const directory = await folderOf([
      text('proj/src/.gitignore', '*.npy'),
      text('proj/deploy', `-----BEGIN PRIVATE KEY-----\n${'A'.repeat(64)}\n`),
      ...['src/x.npy', 'y.npy', '.env', '.ssh/config'].map((path) => file(`proj/${path}`)),
    ])
    expect(directory?.entries.map(({ path }) => path)).toEqual(['src/.gitignore', 'y.npy'])
  })

  test('the console has no directory to upload when the user selects no files', async () => {
    expect(await folderOf([])).toBeUndefined()
  })
})

test('uploads the empty directories of a drop, except excluded ones', async () => {
  const directory = (name: string, ...children: FileSystemEntry[]) =>
    ({
      name,
      createReader() {
        const unread = [...children]
        return { readEntries: (done) => done(unread.splice(0)) }
      },
    }) as FileSystemDirectoryEntry
  const folder = await droppedFolder(directory('proj', directory('logs'), directory('node_modules')), vi.fn())
  vi.mocked(uploadTree, { partial: true }).mockResolvedValue({ sha256: '' })
  await uploadCode([], { clientFor: vi.fn(), report: vi.fn(), reportWait: vi.fn() }, folder?.directories)
  expect(vi.mocked(uploadTree).mock.lastCall?.[0].entries).toMatchObject([
    { path: 'logs', type: 'directory' },
  ])
})
