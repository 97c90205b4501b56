import { defineConfig } from 'vitest/config'
import { SkipReport } from './test/setup/skips.ts'

export const system = [
  'test/{cluster,docker,e2e,isolation,packaging}/**/*.test.ts',
  '{raft,contract,agent,client,onboarding,cli,main,resources}/**/*.system.test.ts',
]

/** Slow or peripheral system tests, which `npm run test:system` runs only with `--full` or a filter. */
export const extended = [
  'resources/demo/train.system.test.ts',
  'test/{bench,chaos,onboarding}/**/*.test.ts',
  'test/cluster/{addresses,attempts,certificates,cli,disk,gateway,host-names,members,outputs,watchdog}.test.ts',
  'test/cluster/{password-reset,recovery,refusal,remote,remote-faults,replicas,serve,tie-breaker,tracking}.test.ts',
  'test/cluster/run-database-copy.test.ts',
  'test/docker/{abandoned,attach,base-image,engine,exec,failures,image-archives,image-setup,images}.test.ts',
  'test/docker/{logs,models,ports,usual-images,volumes}.test.ts',
  'test/{cluster,e2e}/schedules.test.ts',
  'test/e2e/{accessibility,computes,data,demo,files,flows,forms,https,images,members,mirror,model-calls,overview}.test.ts',
  'test/e2e/{pending-jobs,retention,run-media,serving,tenants,terminal,timeline,users}.test.ts',
  'test/e2e/desktop/*.test.ts',
  'test/isolation/{abuse,stalls}.test.ts',
  'test/packaging/{agent-bundle,cli-installer,mini,upgrade}.test.ts',
]

/** Agents run their background checks four times as often (agent/time/time-scale.ts). */
const env = { SUBMARINE_TEST_TIME_SCALE: '0.25' }

/** Tests with real processes run one file at a time, because they are sensitive to load. */
const serial = {
  testTimeout: 180_000,
  hookTimeout: 180_000,
  fileParallelism: false,
  expect: { poll: { timeout: 20_000 } },
}

// docs/testing.md describes the tiers. No project retries tests: see test/setup/quarantine.ts.
export default defineConfig({
  test: {
    reporters: ['default', new SkipReport()],
    projects: [
      'test/unit/vitest.config.ts',
      {
        test: {
          ...serial,
          name: 'system',
          env,
          include: system,
          exclude: extended,
        },
      },
      { test: { ...serial, name: 'extended', env, include: extended } },
      { test: { ...serial, name: 'interop', include: ['test/interop/**/*.test.ts'] } },
      { test: { name: 'proofs', include: ['test/proofs/**/*.test.ts'], testTimeout: 30 * 60_000 } },
      { test: { ...serial, name: 'electron', include: ['test/electron/**/*.test.ts'] } },
    ],
  },
})
