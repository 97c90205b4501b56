// The only tests that may be retried. A flaky test belongs here only until its cause is fixed.
//
//   test('pulls an image', quarantined('private registry'), async () => { … })
//
// The summary of a run names every test that passed only on the retry.

/** The name of each entry, and why the test is flaky. */
export const reasons = {
  'private registry':
    'The registry sometimes served a layer twice. The test now avoids the likely race; remove this entry if it stays stable.',
} satisfies Record<string, string>

/** Returns the test options that retry a quarantined test once. */
export const quarantined = (_entry: keyof typeof reasons) => ({ retry: 1 })
