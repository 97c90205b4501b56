import type { Component } from 'svelte'
import Overview from '../pages/overview/Overview.svelte'
import type { RouteId } from '../../contract/api/routes.ts'
import { type KindPage, kindPageNames, kindPages } from '../kinds/index.ts'
import type { PageName } from './routes.ts'

type Page = Component<{ params: Readonly<Record<string, string>> }>
type Loader = () => Promise<{ default: Component<never> }>

const kindLoaders = import.meta.glob('../kinds/*/Page.svelte')

const docs = () => import('../pages/docs/DocsPage.svelte')

/** All pages except the overview are loaded on demand. */
const loaders: Record<PageName, Loader> = {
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
  queue: () => import('../pages/queue/QueuePage.svelte'),
  timeline: () => import('../pages/timeline/TimelinePage.svelte'),
  usage: () => import('../pages/usage/UsagePage.svelte'),
  trash: () => import('../pages/trash/TrashPage.svelte'),
  images: () => import('../pages/images/ImagesPage.svelte'),
  mirror: () => import('../pages/mirror/MirrorPage.svelte'),
  ...(Object.fromEntries(
    kindPageNames.map((page) => [page, kindLoaders[`../kinds/${kindPages[page]}/Page.svelte`]]),
  ) as Record<KindPage, Loader>),
  users: () => import('../pages/users/UsersPage.svelte'),
  security: () => import('../pages/security/SecurityPage.svelte'),
  events: () => import('../pages/events/EventsPage.svelte'),
  settings: () => import('../pages/settings/Settings.svelte'),
  about: () => import('../pages/about/AboutPage.svelte'),
  docs,
  doc: docs,
}

/** The permission that each form page requires. */
const needs: Partial<Record<PageName, RouteId>> = {
  newExperiment: 'experiments.create',
  newPipeline: 'experiments.create',
  addHosts: 'joinTokens.create',
  doctor: 'doctor.run',
}

export async function loadPage(name: PageName, may: (route: RouteId) => boolean): Promise<Page> {
  const need = needs[name]
  const load = need && !may(need) ? () => import('./NotAllowed.svelte') : loaders[name]
  return (await load()).default as unknown as Page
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
