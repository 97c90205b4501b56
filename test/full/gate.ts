// The suites of .ci/gate. Every other suite is a compatibility suite. `SUITE.FILE` takes one test file out of an interop
// suite. docs/testing.md says what belongs here.

/** These run first, one at a time, because they use every CPU or measure delays. */
export const alone: readonly string[] = ['lint', 'types', 'unit', 'isolation']

/** These wait for much of their time, so two run at once. The long ones are first, so that no CPU idles at the end. */
const paired: readonly string[] = [
  'system',
  'semester',
  'upgrade',
  'outages',
  'vm.reboots',
  'cluster',
  'containers',
  'recovery',
  'guide',
  'proofs',
  'journey',
  'chaos',
  'quick-interop',
  'packaging',
  'training',
  'tracking.outage',
  'tracking.mlflow-clients',
  'notebooks.outage',
  'storage.backup',
  'wandb.failures',
  'storage.outputs',
  'nfs',
]

export const gate: readonly string[] = [...alone, ...paired]
