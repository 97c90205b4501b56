// Prints a summary after a test run: every skipped test with its reason, every test that passed only on a retry, and
// the counts. In CI a skipped test fails the run, unless its requirement is marked `allowedInCi`.
import type { Reporter, TestCase, TestModule, Vitest } from 'vitest/node'
import type { Lacking } from './needs.ts'

interface Skip {
  name: string
  lacking: Lacking
}

const unexplained: Lacking = {
  what: 'a stated reason',
  remedy: 'declare the requirement with test/setup/needs.ts',
  allowedInCi: false,
}

export class SkipReport implements Reporter {
  #vitest: Vitest | undefined

  onInit(vitest: Vitest) {
    this.#vitest = vitest
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly unknown[]) {
    const counts = { passed: 0, failed: errors.length, skipped: 0 }
    const skips: Skip[] = []
    const flaky: TestCase[] = []
    for (const module of modules) {
      const tests = [...module.children.allTests()]
      // A file that fails to load, or whose hooks fail, has no failed test. Count it as one failure.
      if (module.state() === 'failed' && !tests.some((test) => test.result().state === 'failed'))
        counts.failed++
      for (const test of tests) {
        const { state } = test.result()
        if (state !== 'pending') counts[state]++
        if (test.diagnostic()?.flaky) flaky.push(test)
        if (state === 'skipped')
          skips.push({ name: `${module.relativeModuleId} > ${test.fullName}`, lacking: reasonOf(test) })
      }
    }
    // Do not list the tests that a name pattern (-t) filtered out.
    const listed = this.#vitest?.config.testNamePattern
      ? skips.filter(({ lacking }) => lacking !== unexplained)
      : skips
    for (const line of describeSkips(listed)) console.log(line)
    for (const test of flaky) console.log(describeFlaky(test))
    const forbidden = process.env['CI'] === 'true' ? skips.filter(({ lacking }) => !lacking.allowedInCi) : []
    if (forbidden.length > 0) {
      console.log(
        `\nThese tests must not be skipped in CI:\n${forbidden.map(({ name }) => `  ${name}`).join('\n')}`,
      )
      process.exitCode = 1
    }
    const again = flaky.length ? ` (${flaky.length} of them only on a retry)` : ''
    console.log(`\n${counts.passed} passed${again}, ${counts.failed} failed, ${counts.skipped} skipped`)
  }
}

function describeFlaky(test: TestCase): string {
  const messages = (test.result().errors ?? []).map(({ message }) => message).join('\n')
  return `\nPassed only on a retry: ${test.module.relativeModuleId} > ${test.fullName}\n${messages}`
}

/** Returns why a test was skipped: an unmet requirement of the test or its suites, or the test's own note. */
function reasonOf(test: TestCase): Lacking {
  for (let at: TestCase | TestCase['parent'] = test; at.type !== 'module'; at = at.parent) {
    const { lacking } = at.meta()
    if (lacking) return lacking
  }
  const result = test.result()
  return result.state === 'skipped' && result.note ? { ...unexplained, what: result.note } : unexplained
}

/** Lists the skipped tests, grouped by reason. */
function describeSkips(skips: Skip[]) {
  const byReason = Map.groupBy(skips, ({ lacking }) => `${lacking.what} (fix: ${lacking.remedy})`)
  return [...byReason].flatMap(([reason, group]) => [
    `\nSkipped, missing ${reason}:`,
    ...group.map(({ name }) => `  ${name}`),
  ])
}
