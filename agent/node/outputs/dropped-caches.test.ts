import { execFileSync } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { WorkloadSpec } from '../../../contract/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import { listTree } from '../../store/trees/walk.ts'
import { OutputRules } from '../attempt/output-rules.ts'
import { cacheWarnings } from './dropped-caches.ts'
import { looksLikeResult } from './dropped-files.ts'

/** Returns the warnings of a task that has written these files to /code. */
async function warningsFor(files: string): Promise<string[]> {
  const base = await mkdtemp(path.join(os.tmpdir(), 'caches-'))
  onTestFinished(() => rm(base, { recursive: true }))
  execFileSync('sh', ['-ec', `for f in ${files}; do mkdir -p $(dirname $f); echo 1 >$f; done`], { cwd: base })
  const roots = new Map([['code', { base }]])
  const rules = new OutputRules({} as WorkloadSpec)
  const { signal } = new AbortController()
  await Array.fromAsync(listTree(roots, { skip: rules.skip, signal }))
  return (await cacheWarnings({ roots }, [...rules.caches], signal)).map((one) => render(one))
}

test.for([
  ['.cache/best.pt', '/code/.cache/best.pt (2 B).'],
  ['.cache/huggingface/token .cache/runs/hub/a .cache/runs/b', '/code/.cache/runs/b (2 B) and 1 more.'],
  ['src/out/CACHEDIR.TAG src/out/score.json', '/code/src/out/score.json (2 B).'],
] as const)('warns about the results in a cache directory: %s', async ([files, named]) => {
  expect(await warningsFor(files)).toEqual([expect.stringContaining(`Not saved: ${named}`)])
})

test.for([
  '.pytest_cache/CACHEDIR.TAG .pytest_cache/README.md .ruff_cache/CACHEDIR.TAG .ruff_cache/0.14.0/1',
  '.mypy_cache/CACHEDIR.TAG .mypy_cache/3.12/a.json target/CACHEDIR.TAG target/.rustc_info.json',
  '.cache/pip/http-v2/a .cache/uv/CACHEDIR.TAG .cache/torch/hub/checkpoints/a.pth',
  'model/.cache/huggingface/download/config.json.metadata',
  '.cache/models--gpt2/blobs/a .cache/.locks/models--gpt2/a.lock',
  'uv/CACHEDIR.TAG uv/.gitignore uv/archive-v0/a/six.py uv/interpreter-v4/a',
])("does not warn about a tool's cache: %s", async (files) => {
  expect(await warningsFor(files)).toEqual([])
})

test.for([
  ['/tmp/summaries/model.safetensors', true],
  ['/opt/ml/output/eval_results.json', true],
  ['/tmp/data/MNIST/raw/train-images-idx3-ubyte', false],
  ['/tmp/torch/hub/checkpoints/resnet18.pth', false],
  ['/tmp/tmpab12_cd3/checkpoint.pt', false],
  ['~/.keras/models/vgg16.h5', false],
] as const)('tells whether a dropped file is probably a result: %s', ([file, isResult]) => {
  expect(looksLikeResult(file)).toBe(isResult)
})
