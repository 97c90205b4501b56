import { defineConfig } from 'vitest/config'
import { SkipReport } from './test/setup/skips.ts'

/** Slow system tests that only `npm run test:system -- --full` runs. */
const extended = ['test/bench/**/*.test.ts', 'test/packaging/upgrade.test.ts']

/** Tests with real processes run one file at a time, because they measure time and share the machine's network. */
const serial = { testTimeout: 180_000, hookTimeout: 180_000, fileParallelism: false }

// CONTRIBUTING.md describes the tiers. No project retries tests: see test/setup/quarantine.ts.
export default defineConfig({
  test: {
    reporters: ['default', new SkipReport()],
    projects: [
      'test/unit/vitest.config.ts',
      {
        test: {
          ...serial,
          name: 'system',
          include: [
            'test/{cluster,docker,e2e,chaos,isolation,onboarding,packaging}/**/*.test.ts',
            '{raft,contract,agent,onboarding,cli,main,resources}/**/*.system.test.ts',
          ],
          exclude: extended,
        },
      },
      { test: { ...serial, name: 'extended', include: extended } },
      { test: { ...serial, name: 'interop', include: ['test/interop/**/*.test.ts'] } },
      { test: { name: 'proofs', include: ['test/proofs/**/*.test.ts'], testTimeout: 30 * 60_000 } },
      { test: { ...serial, name: 'electron', include: ['test/electron/**/*.test.ts'] } },
    ],
  },
})
