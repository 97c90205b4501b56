import path from 'node:path/posix'
import { type Finding, lineAt, type Sources } from './sources.ts'

/** Files with tables of data, which are easier to read with one row per line. */
const tables = [
  'agent/sandbox/program/git.ts',
  'agent/external-storage/network.ts',
  'cli/serving/settings.ts',
  'contract/api/{events,routes,routes/*}.ts',
  'contract/cluster/cuda{,.test}.ts',
  'contract/kernels/torch-releases.ts',
  'contract/messages/format.ts',
  'contract/workload/{distributed,spec.bad}.test.ts',
  'test/interop/tracking/mlflow-calls.ts',
  'test/lint/layers.ts',
  'test/unit/permissions/{expected,compat-expected,gateway.test,wandb.test}.ts',
]

/** Returns every comment that turns Prettier off outside the listed tables. */
export function checkPrettierIgnore(sources: Sources): Finding[] {
  const message = 'Only the tables of data listed in test/lint/prettier-ignore.ts may turn Prettier off.'
  return [...sources].flatMap(([file, text]) =>
    [...text.matchAll(/(\/\/|\/\*|<!--)\s*prettier-ignore/g)]
      .filter(() => !tables.some((table) => path.matchesGlob(file, table)))
      .map(({ index }) => ({ file, line: lineAt(text, index), message })),
  )
}
