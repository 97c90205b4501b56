import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { finalError, isRaisedByOwnCode, linesOf } from './final-error.ts'

/** Returns the output of a real program. The source lines of libraries were removed. */
const recorded = (name: string) => readFileSync(new URL(`logs/${name}.txt`, import.meta.url), 'utf8')
const at = (seconds: number, text: string, s: 'o' | 'e' = 'e') =>
  linesOf(
    text
      .trimEnd()
      .split('\n')
      .map((l) => ({ l, s, n: 1, t: new Date(seconds * 1000).toISOString() })),
  )

test.each([
  ['chained', 'ValueError: the config has no learning rate'],
  [
    'state-dict',
    'RuntimeError: Error(s) in loading state_dict for Linear: Missing key(s) in state_dict: "bias".',
  ],
  ['dataloader', "FileNotFoundError: [Errno 2] No such file or directory: 'images/0.png'"],
  ['torchrun', 'ValueError: loss is nan'],
  ['torchrun-signal', 'Signal 11 (SIGSEGV) received by PID 7658'],
  [
    'hydra',
    "omegaconf.errors.ConfigAttributeError: Key 'model' is not in struct full_key: model object_type=dict",
  ],
  ['hydra-override', "Could not override 'lr'."],
  [
    'hydra-target',
    "Error locating target 'timm.create_model', set env var HYDRA_FULL_ERROR=1 to see chained exception.",
  ],
  [
    'rich',
    'RuntimeError: Expected all tensors to be on the same device, but found at least two devices, cuda:0 and cpu!',
  ],
  ['shutdown', 'AssertionError'],
  ['group', 'TimeoutError: no reply from the reward model'],
  ['syntax', "SyntaxError: '(' was never closed"],
  ['loguru', 'ZeroDivisionError: division by zero'],
  ['argparse', 'args.py: error: unrecognized arguments: --lr 1'],
])('finds the final error in the recorded log %s', (name, error) => {
  expect(finalError(at(0, recorded(name)), 1, 0)).toBe(error)
})

const traceback = at(0, recorded('chained'))
const epochs = 'epoch done, val error: 0.3\n'.repeat(50)

test.each([
  ['more training', at(5, epochs, 'o'), 1, 5],
  ['fast output on the same stream', at(0, epochs), 1, 0],
  ['an hour without output', [], 1, 3600],
  [
    'an hour of progress bars',
    Array.from({ length: 60 }, (_, i) => at(i * 60, '100%|##| 9/9')).flat(),
    1,
    3600,
  ],
  ['one line and another exit code', at(0, 'continuing', 'o'), 3, 0],
])('does not blame a handled traceback that is followed by %s', (_, later, code, seconds) => {
  expect(finalError([...traceback, ...later], code, seconds * 1000)).toBeUndefined()
})

test.each([
  ["wandb's summary", at(50, 'wandb: loss 0.3\n'.repeat(60))],
  [
    "DeepSpeed's cleanup",
    at(
      5,
      '[2024-06-14 01:51:54,006] [INFO] [launch.py:319:sigkill_handler] Killing subprocess 438138\n'.repeat(
        9,
      ),
    ),
  ],
  ['stdout that was read late', at(0, epochs, 'o')],
  [
    "a launcher's error",
    at(30, "subprocess.CalledProcessError: Command 'x' returned non-zero exit status 1."),
  ],
])('finds an exception that is followed by %s', (_, later) => {
  expect(finalError([...traceback, ...later], 1, 60_000)).toBe('ValueError: the config has no learning rate')
})

test('prefers a later error of another program to a handled traceback', () => {
  const error = "cp: cannot stat 'best.pt': No such file or directory"
  expect(finalError([...traceback, ...at(9, error)], 1, 9000)).toBe(error)
})

test.each([
  ['/code/train.py', 'raise ValueError(name)', true],
  ['/code/train.py', 'a, b = env.reset()', false],
  ['/opt/lib/python3.12/site-packages/gym/core.py', 'raise ValueError(name)', false],
])("tells whether the user's code raised an error in %s at `%s`", (file, source, expected) => {
  const texts = [
    'Traceback (most recent call last):',
    `  File "${file}", line 3, in main`,
    `    ${source}`,
    'ValueError: x',
  ]
  const lines = texts.map((text) => ({ text, source: 'e', at: 0 }))
  expect(isRaisedByOwnCode(lines, 'ValueError: x')).toBe(expected)
})
