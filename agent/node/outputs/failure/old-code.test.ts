import { expect, test } from 'vitest'
import { message, render } from '../../../../contract/messages/cluster.ts'
import { type PackageFailure, withAsOfHint } from './old-code.ts'

const today = '2026-06-01'
const old = '2021-11-05'
async function hintOf(fields: Partial<PackageFailure>, commits = [old], files = [today]) {
  const hint = await withAsOfHint({
    error: "AttributeError: module 'numpy' has no attribute 'float'.",
    isBuild: false,
    file: 'requirements.txt',
    asOf: undefined,
    now: Date.parse(today),
    times: async () => ({ commits: commits.map(Date.parse), files: files.map(Date.parse) }),
    ...fields,
  })
  return hint && render(hint)
}

test.each<Partial<PackageFailure>>([
  { error: "ModuleNotFoundError: No module named 'imp'" },
  { error: 'ValueError: too many values to unpack (expected 4)' },
  { error: 'ValueError: numpy.dtype size changed, may indicate binary incompatibility.' },
  { error: 'TypeError: Descriptors cannot be created directly.' },
  { error: '_pickle.UnpicklingError: Weights only load failed.' },
  { error: 'gym.error.DeprecatedEnv: Environment version v0 for `Pendulum` is deprecated.' },
  { error: 'Error: requirements.txt: Failed to build `gym==0.21.0`', isBuild: true },
  { file: undefined },
  { error: 'RuntimeError: This code requires PyTorch version 1.x', isOwnError: true },
])('offers the date of old code after %j', async (fields) =>
  expect(await hintOf(fields)).toContain(`--as-of ${old}`),
)

test.each<Partial<PackageFailure>>([
  { error: "FileNotFoundError: [Errno 2] No such file or directory: 'train.csv'" },
  { error: 'RuntimeError: Dataset not found. You can use download=True to download it' },
  { error: "RuntimeError: DefaultCPUAllocator: can't allocate memory" },
  { error: 'train.py: error: unrecognized arguments: --lr' },
  { error: '' },
  { error: 'RuntimeError: No input file found in data/imgs, make sure you put your images there' },
  { error: 'ValueError: Unknown model resnet51', isOwnError: true },
  {
    error:
      'Error: Failed to build `mpi4py==3.0.3`: error: Cannot compile MPI programs. Add --apt libopenmpi-dev.',
    isBuild: true,
  },
  {
    error:
      'Because pandas==2.2.0 depends on python-dateutil>=2.8.2 and you require pandas==2.2.0, we can conclude that you require python-dateutil>=2.8.2. And because you require python-dateutil==2.7.0, we can conclude that your requirements are unsatisfiable.',
    isBuild: true,
  },
  { file: 'uv.lock' },
  { isBuild: true, asOf: old },
])('offers no date after %j', async (fields) => expect(await hintOf(fields)).toBeUndefined())

test.each([
  ['new commits on old code', [today, '2026-05-20', old, '2021-10-01'], [today], old],
  ['an edited ZIP download', [], [old, old, today], old],
  ['a ZIP download in a new repository', [today], [old], old],
  ['a maintained project', ['2026-05-01', '2026-01-01', '2025-09-01'], ['2025-09-01'], undefined],
  ['new code with a copied file', [], [old, today, today], undefined],
  ['an archive without dates', [], ['1980-01-01'], undefined],
])('finds the date of %s', async (_, commits, files, date) =>
  expect((await hintOf({}, commits, files))?.match(/--as-of ([\d-]+)/)?.[1]).toBe(date),
)

test('offers the option for code of unknown age only if a module lacks a name', async () => {
  expect(await hintOf({}, [])).toContain('--as-of DATE')
  expect(await hintOf({ error: "KeyError: 'lr'" }, [])).toBeUndefined()
  expect(await hintOf({}, [today])).toBeUndefined()
})

test('adds the date to the hint for a missing package, but to no other', async () => {
  expect(await hintOf({ hint: message('hint.package', { name: 'pyyaml' }) })).toMatch(
    /--with pyyaml.*--as-of/,
  )
  expect(await hintOf({ hint: message('hint.gpu_memory') })).not.toContain('--as-of')
})

test('offers an earlier date if the run has one', async () =>
  expect(await hintOf({ error: 'TypeError', asOf: '2023-03-01T23:59:59Z' }, ['2023-03-01', old])).toContain(
    `--as-of ${old}`,
  ))

test('offers half a year earlier if the history has no pause', async () =>
  expect(await hintOf({ error: 'TypeError', asOf: '2023-03-01T23:59:59Z' }, ['2023-03-01'])).toContain(
    '--as-of 2022-08-30',
  ))

// From RUCAIBox/RecBole 2215, 2090, 2212 and 1714.
test.each([
  ["AttributeError: module 'numpy' has no attribute 'bool8'. Did you mean: 'bool'?", '2024-06-15'],
  ["AttributeError: 'dok_matrix' object has no attribute '_update'. Did you mean: 'update'?", '2024-04-01'],
  ['_pickle.UnpicklingError: Weights only load failed.', '2025-01-28'],
  ["AttributeError: module 'numpy' has no attribute 'float'.", '2022-12-17'],
])('offers a date before the release that causes %s', async (error, date) => {
  const after = (asOf?: string) => hintOf({ error, asOf }, ['2025-02-23'])
  expect(await after()).toContain(`--as-of ${date}`)
  expect(await after('2025-02-23T23:59:59Z')).toContain(`--as-of ${date}`)
  expect(await after(`${date}T23:59:59Z`)).not.toContain(`--as-of ${date}`)
})
