// Bundles the CLI that an agent serves when it runs from source. `npm run build` and `npm run demo` run this file.
import path from 'node:path'
import { shippedFiles } from '../../agent/daemon/shipped-files.ts'
import manifest from '../../package.json' with { type: 'json' }
import { bundleStandaloneCli } from '../agent-package/code.ts'

export const buildCli = (directory = path.dirname(shippedFiles.cli)): Promise<unknown> =>
  bundleStandaloneCli(directory, manifest.version)

if (import.meta.main) await buildCli(process.argv[2])
