import path from 'node:path'

/** The script of the `submarine` command: the build of packaged-agent.ts under Vitest, and otherwise the source. */
export const cliEntry = path.resolve(import.meta.dirname, '../..', process.env['SUBMARINE_TEST_CLI'] ?? 'cli/index.ts')
