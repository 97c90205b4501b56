import { availableParallelism } from 'node:os'
import { svelte, vitePreprocess } from '@sveltejs/vite-plugin-svelte'
import { defineConfig } from 'vitest/config'
import { SkipReport } from './test/setup/skips.ts'

// `npm test` runs `unit`, then `peers`, which has others' programs beside ours; `system` needs real engines,
// browsers and minutes; `electron` its binary.
export default defineConfig({
  test: {
    reporters: ['default', new SkipReport()],
    projects: [
      {
        extends: true,
        // The console's state is written in runes, which are compiled.
        plugins: [svelte({ configFile: false, preprocess: vitePreprocess() })],
        test: {
          name: 'unit',
          // Vitest leaves a core free, which is half of a small machine.
          maxWorkers: Math.max(2, availableParallelism() - 1),
          include: [
            '{raft,contract,agent,onboarding,cli,main,resources}/**/*.test.ts',
            'renderer/**/*.test.ts',
            'test/{unit,sim,simulate,model,history}/**/*.test.ts',
            'bench/**/*.test.ts',
          ],
          // Commands that are started dozens of times, on a machine that others share. What passed only the second
          // time is named at the end.
          retry: 1,
          testTimeout: 60_000,
          hookTimeout: 60_000,
        },
      },
      {
        extends: true,
        test: {
          name: 'peers',
          include: ['test/peers/**/*.test.ts'],
          retry: 1,
          testTimeout: 180_000,
          hookTimeout: 180_000,
          fileParallelism: false,
          sequence: { groupOrder: 1 },
        },
      },
      {
        extends: true,
        test: {
          name: 'system',
          include: ['test/{cluster,docker,e2e,chaos,isolation,conformance,onboarding}/**/*.test.ts'],
          // Whole clusters on a machine that others share. What passed only the second time is named at the end.
          retry: 1,
          testTimeout: 180_000,
          hookTimeout: 180_000,
          fileParallelism: false,
        },
      },
      {
        extends: true,
        test: {
          name: 'electron',
          include: ['test/electron/**/*.test.ts'],
          testTimeout: 120_000,
          hookTimeout: 120_000,
          fileParallelism: false,
        },
      },
    ],
  },
})
