import type { Component } from 'svelte'
import Overview from '../pages/overview/Overview.svelte'
import type { RouteId } from '../../contract/api/routes.ts'
import { type KindPage, kindPageNames, kindPages } from '../kinds/index.ts'
import type { PageName } from './routes.ts'
import NotAllowed from './NotAllowed.svelte'
import { needs } from './sections.ts'

type Page = Component<{ params: Readonly<Record<string, string>> }>
type Loader = () => Promise<{ default: Component<never> }>

const kindLoaders = import.meta.glob('../kinds/*/Page.svelte')

const docs = () => import('../pages/docs/DocsPage.svelte')

/** The pages that have no heading of their own. */
const panels = {
  queue: () => import('../pages/queue/PendingJobs.svelte'),
  queues: () => import('../pages/queue/QueueTable.svelte'),
  quotas: () => import('../pages/queue/Quotas.svelte'),
  reservations: () => import('../pages/queue/Reservations.svelte'),
  usage: () => import('../pages/usage/Usage.svelte'),
  storageUsage: () => import('../pages/usage/Storage.svelte'),
  disks: () => import('../pages/usage/Disks.svelte'),
  images: () => import('../pages/images/ImageTable.svelte'),
  registries: () => import('../pages/images/Registries.svelte'),
  imageCleanup: () => import('../pages/images/CleanUp.svelte'),
  users: () => import('../pages/users/Users.svelte'),
  teams: () => import('../pages/users/Teams.svelte'),
  tokens: () => import('../pages/users/Tokens.svelte'),
  security: () => import('../pages/security/Policy.svelte'),
  providers: () => import('../pages/security/Providers.svelte'),
  kerberos: () => import('../pages/security/Realms.svelte'),
  audit: () => import('../pages/security/AuditLog.svelte'),
  account: () => import('../pages/settings/AccountPage.svelte'),
  settings: () => import('../pages/settings/General.svelte'),
  config: () => import('../pages/settings/Config.svelte'),
  upgrades: () => import('../pages/settings/Versions.svelte'),
  backups: () => import('../pages/settings/Recovery.svelte'),
}
export const isPanel = (page: PageName): page is keyof typeof panels => page in panels

/** All pages except the overview are loaded on demand. */
const loaders: Record<PageName, Loader> = {
  ...panels,
  overview: () => Promise.resolve({ default: Overview }),
  experiments: () => import('../pages/experiments/ExperimentList.svelte'),
  newExperiment: () => import('../pages/experiments/NewExperiment.svelte'),
  newPipeline: () => import('../pages/flows/PipelineBuilder.svelte'),
  compare: () => import('../pages/compare/ComparePage.svelte'),
  experiment: () => import('../pages/experiments/ExperimentDetail.svelte'),
  run: () => import('../pages/runs/RunPage.svelte'),
  nodes: () => import('../pages/nodes/NodeList.svelte'),
  node: () => import('../pages/nodes/NodeDetail.svelte'),
  addHosts: () => import('../pages/hosts/AddHosts.svelte'),
  doctor: () => import('../pages/doctor/DoctorPage.svelte'),
  timeline: () => import('../pages/timeline/TimelinePage.svelte'),
  trash: () => import('../pages/trash/TrashPage.svelte'),
  mirror: () => import('../pages/mirror/MirrorPage.svelte'),
  ...(Object.fromEntries(
    kindPageNames.map((page) => [page, kindLoaders[`../kinds/${kindPages[page]}/Page.svelte`]]),
  ) as Record<KindPage, Loader>),
  events: () => import('../pages/events/EventsPage.svelte'),
  about: () => import('../pages/about/AboutPage.svelte'),
  docs,
  doc: docs,
}

export async function loadPage(name: PageName, may: (route: RouteId) => boolean): Promise<Page> {
  const need = needs[name]
  return (need && !may(need) ? NotAllowed : (await loaders[name]()).default) as unknown as Page
}

/** Preloads the other pages while the browser is idle, so that they still open if the agent goes down. */
export function preloadPages(): void {
  setTimeout(() => void preload(), 1500)
}

async function preload(): Promise<void> {
  for (const load of Object.values(loaders)) {
    // The documentation is too large to load without need.
    if (load === docs) continue
    await idle()
    await load().catch(() => undefined)
  }
}

/** Resolves when the browser is idle, or after one second at most. */
const idle = () =>
  new Promise((resolve) => {
    // Safari does not support requestIdleCallback.
    if ('requestIdleCallback' in window) requestIdleCallback(resolve, { timeout: 1000 })
    else setTimeout(resolve, 50)
  })
