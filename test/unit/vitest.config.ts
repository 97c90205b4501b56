// The `unit` project of the root configuration, which `npm test` runs.
import { availableParallelism } from 'node:os'
import path from 'node:path'
import { svelte, vitePreprocess } from '@sveltejs/vite-plugin-svelte'
import { configDefaults, defineConfig } from 'vitest/config'

/**
 * Tests of pure code share a worker process, which saves starting it and loading the modules for every file.
 * They must not mock modules, change globals or leave timers running.
 */
const pure = [
  '{raft/core,contract,agent/state,agent/scheduler}/**/*.test.ts',
  'test/{simulate,history}/**/*.test.ts',
]

const root = path.join(import.meta.dirname, '../..')
const exclude = [...configDefaults.exclude, '**/*.system.test.ts']
const common = {
  root,
  // Vitest's default leaves one CPU free, which is half of a small machine.
  maxWorkers: Math.max(2, availableParallelism() - 1),
  testTimeout: 60_000,
  hookTimeout: 60_000,
}

export default defineConfig({
  test: {
    name: 'unit',
    projects: [
      { root, test: { ...common, name: 'pure', include: pure, exclude, isolate: false } },
      {
        root,
        // The console's state uses Svelte runes, which must be compiled.
        plugins: [svelte({ configFile: false, preprocess: vitePreprocess() })],
        test: {
          ...common,
          name: 'isolated',
          include: [
            '{raft,agent,onboarding,cli,main,renderer,resources,bench}/**/*.test.ts',
            'test/{unit,sim,model}/**/*.test.ts',
          ],
          exclude: [...exclude, ...pure],
        },
      },
    ],
  },
})
