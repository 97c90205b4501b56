import { expect, test } from 'vitest'
import { proposedCommand, proposedName } from './proposals.ts'

test.each([
  ['evaluate.py predict.py train.py scripts/download.sh', 'python train.py'],
  ['main.py train_helper.py', 'python main.py'],
  ['setup.py test_fit.py fit.py', 'python fit.py'],
  ['setup.py src/train.py src/eval.py', 'python src/train.py'],
  ['run.sh model.py data.py', 'bash run.sh'],
  ['train_a.py train_b.py', ''],
  ['README.md', ''],
])('proposes for the files %s the command "%s"', (files, command) => {
  const entries = files.split(' ').map((path) => ({ path, file: new Blob(), modified: 0 }))
  expect(proposedCommand({ entries })).toBe(command)
})

test('proposes a valid name for any directory', () => {
  expect(['My digits (copy)', '.hidden', '实验'].map(proposedName)).toEqual(['My-digits-copy', 'hidden', ''])
})
