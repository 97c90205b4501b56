import { z } from 'zod'
import type { Route } from '../route.ts'

export const CliInstallCommands = z
  .object({
    unix: z.string().describe('Shell command for Linux and macOS.'),
    windows: z.string().describe('PowerShell command for Windows.'),
  })
  .meta({ id: 'CliInstallCommands' })
export type CliInstallCommands = z.infer<typeof CliInstallCommands>

export const cliRoutes = {
  'cli.commands': { method: 'GET', path: '/cli', summary: 'Get the commands that install the CLI from this agent', access: 'public', status: 200, reply: CliInstallCommands, problems: [] },
  'cli.file': { method: 'GET', path: '/cli/{asset}', summary: 'Download install.sh, install.ps1, submarine.mjs (the CLI), node and libatomic.so.1 (this agent’s Node.js) or python.html (a link to the Python SDK’s wheel)', access: 'public', status: 200, stream: 'bytes', problems: ['not_found'] },
} as const satisfies Record<string, Route> // prettier-ignore
