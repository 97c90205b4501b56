import type { RouteId } from '../../contract/api/routes.ts'
import type { Api } from '../api/client.ts'
import type { PageName, PlainPage } from './routes.ts'

/** The pages of each entry of the navigation, which are its tabs. The last entry is the account menu. */
export const sections = {
  overview: ['overview', 'events'],
  experiments: ['experiments', 'templates', 'schedules'],
  results: ['projects'],
  notebooks: ['notebooks'],
  data: ['datasets', 'volumes', 'storages', 'storageUsage'],
  models: ['models', 'endpoints'],
  gpus: ['queue', 'timeline', 'usage', 'queues', 'reservations'],
  nodes: ['nodes', 'disks', 'doctor', 'computes'],
  users: ['users', 'teams', 'quotas', 'providers', 'kerberos', 'audit'],
  settings: [
    'settings',
    'config',
    'backups',
    'upgrades',
    'environments',
    'images',
    'registries',
    'imageCleanup',
    'mirror',
    'security',
  ],
  account: ['account', 'tokens', 'secrets', 'notifications', 'trash'],
} as const satisfies Record<string, readonly PlainPage[]>
export type Section = keyof typeof sections

/** Members reach the pages of these entries through links and the search. */
export const adminSections: readonly Section[] = ['nodes', 'users', 'settings']

/** The tab of each page that has none of its own. */
const parents: Partial<Record<PageName, PlainPage>> = {
  experiment: 'experiments',
  newExperiment: 'experiments',
  newPipeline: 'experiments',
  compare: 'experiments',
  run: 'projects',
  node: 'nodes',
  addHosts: 'nodes',
  about: 'settings',
}

export function sectionOf(page: PageName | undefined): Section | undefined {
  const tab = page && (parents[page] ?? page)
  return (Object.keys(sections) as Section[]).find((name) => sections[name].some((one) => one === tab))
}

/** The permission without which a page is neither listed nor opened. */
export const needs: Partial<Record<PageName, RouteId>> = {
  newExperiment: 'experiments.create',
  newPipeline: 'experiments.create',
  addHosts: 'joinTokens.create',
  doctor: 'doctor.run',
  providers: 'identityProviders.list',
  audit: 'audit.list',
  backups: 'backups.get',
  upgrades: 'releases.import',
  imageCleanup: 'config.set',
}

/** These pages have no tab until they have content. The search always finds them. */
export const isConfigured: Partial<Record<PageName, (api: Api) => Promise<boolean>>> = {
  computes: async (api) => (await api.call('computes.list', {})).items.length > 0,
  kerberos: async (api) => (await api.call('kerberos.get', {})).realms.length > 0,
  mirror: (api) => api.call('mirror.get', {}).then(({ offline, imports }) => offline || imports.length > 0),
}
