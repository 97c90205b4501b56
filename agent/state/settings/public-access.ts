import { environmentSettingsOf } from '../images/kernels.ts'
import type { PublicAccessFields } from './rows.ts'
import { type State, theCluster } from '../state.ts'

export const publicAccessOf = (state: State): PublicAccessFields =>
  state.publicAccess.get(theCluster) ?? { urls: [], certificate: null, sealed: null }

export const hostnameOf = (url: string): string => URL.parse(url)?.hostname ?? ''

/** Whether agents present the site's certificate for a name. Names that are not public keep the cluster's own. */
export function hasSiteCertificate(state: State, name: string): boolean {
  const { urls, certificate } = publicAccessOf(state)
  const wildcard = name.replace(/^[^.]+/, '*')
  if (!certificate?.names.some((one) => one === name || one === wildcard)) return false
  const { session_url = '' } = environmentSettingsOf(state)
  return urls.map(hostnameOf).includes(name) || hostnameOf(session_url) === name.replace(/^s\d+/, '*')
}
