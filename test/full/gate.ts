/**
 * The suites of .ci/gate, in the order in which they run. Every other suite is a compatibility suite. `SUITE.FILE` takes
 * one test file out of an interop suite. docs/testing.md says what belongs here.
 */
export const gate: readonly string[] = [
  // The steps of .ci/run.
  'lint',
  'types',
  'unit',
  'system',
  'quick-interop',

  // Upgrades.
  'packaging',
  'upgrade',
  'journey',

  // Isolation.
  'isolation',
  'containers',
  'nfs',

  // Data loss.
  'recovery',
  'cluster',
  'chaos',
  'proofs',
  'semester',
  'outages',
  'training',
  'notebooks.outage',
  'storage.backup',
  'storage.outputs',
  'tracking.mlflow-clients',
  'tracking.outage',
  'wandb.failures',
  'vm.reboots',

  // The commands of the documentation.
  'guide',
]
