import { expect, it } from 'vitest'
import type { EnvironmentSettings } from '../../../contract/kinds/environment.ts'
import type { State, TaskRow } from '../../state/state.ts'
import { workloadRow } from '../testing/rows.ts'
import { mirrorsOf, mirrorVariables } from './mirror.ts'

const api = { url: 'https://agent:7460', token: 'task-token' }
const siteHub = 'https://hub.lab'
const pip_index = 'https://index.lab/simple'

function mirrors(settings: EnvironmentSettings, hub = '', runtime: TaskRow['runtime'] = 'docker') {
  const state = { cluster: { get: () => ({ environment_settings: settings }) } } as unknown as State
  return mirrorsOf(state, { task: { runtime }, workload: workloadRow() }, api, hub)
}
const variables = (settings: EnvironmentSettings, given = {}) =>
  mirrorVariables({ mirrors: mirrors(settings) }, given, { settings: '/ours', bundle: '/cas.pem' })

it('gives no mirror to tasks of an online cluster, or of a compute cluster', () => {
  expect(variables({})).toEqual({})
  expect(mirrors({ offline: true, pip_index }, siteHub, 'remote')).toBeUndefined()
})

it("prefers the site's mirrors to the cluster's", () => {
  expect(mirrors({ pip_index }, siteHub)).toEqual({ hub: siteHub, index: pip_index })
  expect(mirrors({ offline: true, pip_index }, siteHub)).toMatchObject({ hub: siteHub, index: pip_index })
  expect(variables({ offline: true, pip_index })).not.toHaveProperty('UV_PROXY_INDEX')
})

it("withholds a site's mirror that needs a password from the tasks of an online cluster", () => {
  expect(mirrors({ pip_index, credentials: 'admin/netrc' }, 'https://user:password@hub.lab')).toBeUndefined()
})

it('keeps the mirror settings of the user and the image', () => {
  const given = { HF_ENDPOINT: siteHub, UV_PROXY_INDEX: 'own=https://index.lab', XDG_CONFIG_DIRS: '/theirs' }
  expect({ ...given, ...variables({ offline: true }, given) }).toMatchObject({
    ...given,
    XDG_CONFIG_DIRS: '/ours:/theirs',
  })
})
