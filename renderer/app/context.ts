import { createContext } from 'svelte'
import type { Api } from '../api/client.ts'
import type { Batches } from '../state/batches.svelte.ts'
import type { ClusterState } from '../state/cluster.svelte.ts'
import type { Notices } from '../state/notices.svelte.ts'
import type { Preferences } from '../state/preferences.svelte.ts'
import type { Login } from '../state/login.svelte.ts'
import type { Uploads } from '../state/uploads.svelte.ts'
import type { Router } from './router.svelte.ts'

/** The services available to every page. App creates them once, and tests pass their own. */
export interface Console {
  readonly api: Api
  readonly login: Login
  readonly cluster: ClusterState
  readonly router: Router
  readonly preferences: Preferences
  readonly notices: Notices
  readonly uploads: Uploads
  readonly batches: Batches
}

const [getConsole, setConsole] = createContext<Console>()
export { getConsole, setConsole }
