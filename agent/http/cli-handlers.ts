import type { cliRoutes } from '../../contract/api/routes/cli.ts'
import type { Services } from '../api/index.ts'
import type { Handlers } from './call.ts'
import { requestOrigin } from './guard.ts'

export function cliHandlers({ cliInstaller }: Services): Pick<Handlers, keyof typeof cliRoutes> {
  return {
    'cli.commands': ({ request, encrypted }) => cliInstaller.commands(requestOrigin(request, encrypted)),
    'cli.file': async ({ request, encrypted, params }) => ({
      ...(await cliInstaller.file(requestOrigin(request, encrypted), params.asset)),
      name: params.asset,
      type: params.asset.endsWith('.html') ? 'text/html' : 'application/octet-stream',
      attachment: true,
    }),
  }
}
