import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { entriesOf } from '../../store/testing/trees.ts'
import { findRepeated } from './repeated-directory.ts'

type Files = Record<string, string>
/** Each character of a file stands for 30 MiB. */
const tree = (files: Files) =>
  Readable.from(entriesOf(files, 'code/', (text) => ({ sha256: text, bytes: text.length * 30 * 1024 ** 2 })))
const cifar = { 'data/cifar/train': 'a', 'data/cifar/test': 'b' }

test.for<[string, Files, Files, Files, string | undefined]>([
  ['the outermost one', { ...cifar, 'ckpt/a': 'new' }, { ...cifar, 'ckpt/a': 'old' }, {}, 'code/data'],
  ['the equal part of one', { ...cifar, 'data/log': 'x' }, cifar, {}, 'code/data/cifar'],
  ['one that hides no uploaded code', cifar, cifar, { 'data/load.py': '' }, 'code/data/cifar'],
  ['one with a placeholder', cifar, cifar, { 'data/.gitkeep': '' }, 'code/data'],
  ['none with other content', cifar, { ...cifar, 'data/cifar/test': 'c' }, {}, undefined],
  ['no small one', { 'data/a': 'a' }, { 'data/a': 'a' }, {}, undefined],
])(
  'among the directories that two jobs have saved, suggests %s',
  async ([, now, earlier, uploaded, expected], { signal }) => {
    const trees = { now: tree(now), earlier: tree(earlier), uploaded: tree(uploaded) }
    expect((await findRepeated(trees, signal))?.path).toBe(expected)
  },
)
