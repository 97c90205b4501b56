// Writes the committed table of the compatibility suites.
import type { Result } from './run.ts'

const heading = `# Compatibility results

The last result of each [compatibility suite](testing.md#compatibility-suites). \`.ci/compatibility\` writes this page.

| Suite | Result | Date | Commit | Time |
| --- | --- | --- | --- | --- |
`

export const minutes = (seconds: number) => `${(seconds / 60).toFixed(1)} min`

/** Returns the page with a row for each name. A suite without a new result retains its row of `previous`. */
export function renderReport(names: readonly string[], results: readonly Result[], previous: string): string {
  const rows = names.map((name) => {
    const result = results.find((one) => one.name === name)
    if (!result?.ran) {
      const earlier = previous.split('\n').find((row) => row.startsWith(`| ${name} |`))
      return earlier ?? `| ${name} | not run yet | | | |`
    }
    const { status, counts, ran, seconds } = result
    const skipped = counts[2] && status !== 'skipped' ? ` (${counts[2]} skipped)` : ''
    return `| ${name} | ${status}${skipped} | ${ran.date} | ${ran.commit} | ${minutes(seconds)} |`
  })
  return `${heading}${rows.join('\n')}\n`
}
