// The `unit` project of the root configuration, which `npm test` runs.
import { globSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import path from 'node:path'
import { svelte, vitePreprocess } from '@sveltejs/vite-plugin-svelte'
import { defineConfig } from 'vitest/config'

const root = path.join(import.meta.dirname, '../..')
const files = globSync(
  [
    '{raft,contract,agent,client,onboarding,cli,main,renderer,resources,bench}/**/*.test.ts',
    'test/{unit,raft-simulation,raft-model-check,scheduler-simulation,store-simulation,history}/**/*.test.ts',
  ],
  { cwd: root, exclude: ['**/*.system.test.ts'] },
).map((file) => file.replaceAll(path.sep, '/'))

/** Loading the modules takes longer than most tests, so files share a process unless they change or measure it. */
function groupOf(file: string): 'compiled' | 'isolated' | 'shared' {
  const source = readFileSync(path.join(root, file), 'utf8')
  if (file.startsWith('renderer/') || /\bvi\.(mock|doMock|resetModules)\(|\/renderer\//.test(source))
    return 'compiled'
  return /\bvi\.(stub|useFakeTimers)|process\.(chdir|umask|memoryUsage)\b|node:v8/.test(source)
    ? 'isolated'
    : 'shared'
}

const { compiled = [], isolated = [], shared = [] } = Object.groupBy(files, groupOf)
const common = {
  root,
  // Vitest's default leaves one CPU free, which is half of a small machine.
  maxWorkers: Math.max(2, availableParallelism() - 1),
  testTimeout: 60_000,
  hookTimeout: 60_000,
  // The default of one second is too short on a busy machine.
  expect: { poll: { timeout: 20_000 } },
}
/** Node loads the TypeScript itself, as it does outside tests. */
const native = { ...common, experimental: { viteModuleRunner: false, nodeLoader: false } }

export default defineConfig({
  test: {
    name: 'unit',
    projects: [
      { root, test: { ...native, name: 'shared', include: shared, isolate: false } },
      { root, test: { ...native, name: 'isolated', include: isolated } },
      {
        root,
        // Svelte's runes and module mocks need Vite.
        plugins: [svelte({ configFile: false, preprocess: vitePreprocess() })],
        test: { ...common, name: 'compiled', include: compiled },
      },
    ],
  },
})
