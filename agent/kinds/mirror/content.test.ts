import { expect, test, vi } from 'vitest'
import type { PackageFile } from './catalog.ts'
import { MirrorContent } from './content.ts'

test("the mirror parses a file's version once, however many misses it is compared with", () => {
  const get = vi.fn(() => '1.2.0')
  const file = Object.defineProperty({ type: 'pip', name: 'a', file: 'a.zip' }, 'version', {
    get,
  }) as PackageFile
  const content = new MirrorContent([{ packages: [file], snapshots: [], bytes: 0 }])
  expect(['a==1.1', 'a==1.2', 'a==1.3'].filter((name) => content.fills({ type: 'pip', name }))).toEqual([
    'a==1.2',
  ])
  expect(get).toHaveBeenCalledOnce()
})
