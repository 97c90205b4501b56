import type { cliRoutes } from '../../contract/api/routes/cli.ts'
import type { Services } from '../api/index.ts'
import type { Handlers } from './call.ts'
import { entryOf } from './guard.ts'

export function cliHandlers(services: Services): Pick<Handlers, keyof typeof cliRoutes> {
  const { cliInstaller } = services
  return {
    'cli.commands': ({ request }) => cliInstaller.commands(entryOf(request, services)),
    'cli.file': async ({ request, params }) => ({
      ...(await cliInstaller.file(entryOf(request, services), params.asset)),
      name: params.asset,
      type: params.asset.endsWith('.html') ? 'text/html' : 'application/octet-stream',
      attachment: true,
    }),
  }
}
