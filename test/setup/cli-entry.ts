import path from 'node:path'

/** The script of the `submarine` command: the package that test/start.js has built, or else the source. */
export const cliEntry = path.resolve(
  import.meta.dirname,
  '../..',
  process.env['SUBMARINE_TEST_CLI'] ?? 'cli/index.ts',
)
