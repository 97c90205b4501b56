import type { RouteId } from '../../../contract/api/routes.ts'
import type { ExperimentSummary } from '../../../contract/api/objects.ts'
import { pages } from '../../messages/app.ts'
import { t as experiments } from '../../messages/experiments.ts'
import { registries, t as images } from '../../messages/images.ts'
import { t } from '../../messages/palette.ts'
import { t as users } from '../../messages/users.ts'
import { t as storage } from '../../messages/storage.ts'
import { t as queue } from '../../messages/queue.ts'
import { t as resources } from '../../messages/resources.ts'
import { kindPageNames } from '../../kinds/index.ts'
import { t as security } from '../../messages/security.ts'
import { t as settings } from '../../messages/settings.ts'
import { t as terminal } from '../../messages/terminal.ts'
import { href, type PlainPage } from '../routes.ts'
import type { Command, CommandHandlers } from './commands.ts'

interface Part {
  readonly page: PlainPage
  /** If absent, the page's default tab opens. */
  readonly tab?: string
  /** The title of the tab or action. */
  readonly title: string
  readonly action?: string
  readonly needs?: RouteId
}

// These titles come from the pages' message modules, which are loaded when the palette opens.
const parts: readonly Part[] = [
  { page: 'queue', title: queue.pending },
  { page: 'queue', tab: 'queues', title: queue.queues },
  { page: 'queue', tab: 'queues', title: queue.newQueue, action: 'new', needs: 'queues.put' },
  { page: 'queue', tab: 'quotas', title: queue.quotas },
  { page: 'queue', tab: 'quotas', title: queue.newQuota, action: 'new', needs: 'quotas.put' },
  { page: 'queue', tab: 'reservations', title: queue.reservations },
  {
    page: 'queue',
    tab: 'reservations',
    title: queue.newReservation,
    action: 'new',
    needs: 'reservations.create',
  },
  { page: 'usage', tab: 'storage', title: storage.storage },
  { page: 'usage', tab: 'disks', title: storage.disks },
  { page: 'images', title: images.importImage, action: 'import', needs: 'images.import' },
  { page: 'images', title: images.pullImage, action: 'pull', needs: 'images.pull' },
  { page: 'images', tab: 'registries', title: images.registries },
  { page: 'images', tab: 'registries', title: registries.add, action: 'new', needs: 'registries.add' },
  { page: 'images', tab: 'cleanup', title: images.cleanUp, needs: 'config.set' },
  ...kindPageNames.map((page) => ({
    page,
    title: resources.create,
    action: 'new',
    needs: `${page}.put` as const,
  })),
  { page: 'users', title: users.newUser, action: 'new', needs: 'users.create' },
  { page: 'users', tab: 'teams', title: users.teams },
  { page: 'users', tab: 'teams', title: users.newTeam, action: 'new', needs: 'teams.delete' },
  { page: 'users', tab: 'tokens', title: users.yourTokens },
  { page: 'users', tab: 'tokens', title: users.newToken, action: 'new', needs: 'tokens.create' },
  { page: 'security', title: security.containers },
  { page: 'security', tab: 'providers', title: security.providers, needs: 'identityProviders.list' },
  { page: 'security', tab: 'kerberos', title: security.kerberos },
  { page: 'security', tab: 'audit', title: security.audit, needs: 'audit.list' },
  { page: 'settings', tab: 'config', title: settings.config },
  { page: 'settings', tab: 'versions', title: settings.versions, needs: 'releases.import' },
  { page: 'settings', tab: 'recovery', title: settings.recovery, needs: 'releases.import' },
]

/**
 * Returns commands for the tabs and create actions that the user may access, and for the tabs of the open
 * experiment (`here`).
 */
export function partCommands(
  { may }: Pick<CommandHandlers, 'may'>,
  here?: ExperimentSummary,
): readonly Command[] {
  return [...(here ? partsOf(here) : []), ...parts.filter(({ needs }) => !needs || may(needs)).map(commandOf)]
}

function commandOf({ page, tab, title, action }: Part): Command {
  return {
    key: `${page} ${tab ?? ''} ${action ?? ''}`,
    title: t.part(pages[page], title),
    kind: action ? t.action : t.page,
    also: `${page} ${tab ?? ''}`,
    does: { go: href(page, undefined, { tab, do: action }) },
  }
}

function partsOf({ id, name }: ExperimentSummary): Command[] {
  const tabs = {
    artifacts: experiments.artifacts,
    events: experiments.events,
    terminal: terminal.terminal,
    spec: experiments.spec,
  }
  return Object.entries(tabs).map(([tab, title]) => ({
    key: `${tab} ${id}`,
    title: t.part(name, title),
    kind: t.page,
    also: tab,
    does: { go: href('experiment', { id }, { tab }) },
  }))
}
