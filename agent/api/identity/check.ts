import {
  type LdapSettings,
  type OidcSettings,
  ProblemError,
  type ProviderCheck,
  type ProviderCheckInput,
} from '../../../contract/index.ts'
import { membership } from '../../state/users/identity.ts'
import type { IdentityProviderRow, State } from '../../state/state.ts'
import { checkPassword, lookUp, tryServer } from './ldap.ts'
import type { OidcClients } from './oidc.ts'
import { clip, type ExternalUser } from './external-user.ts'

type Step = ProviderCheck['steps'][number]
type Found = Omit<ProviderCheck, 'redirect_uris'>

interface Checked {
  readonly row: IdentityProviderRow
  readonly secret: string | null
  readonly state: State
  readonly clients: OidcClients
}

/** Runs the steps of a login one by one and reports each result, so that an admin can see which step fails. */
export async function checkProvider(checked: Checked, input: ProviderCheckInput): Promise<Found> {
  const { settings } = checked.row
  if (settings.kind === 'ldap') return checkDirectory(checked, settings, input)
  const steps = await checkIssuer(checked, settings)
  return { ok: steps.every(({ ok }) => ok), steps, user: null }
}

async function checkDirectory(
  { row, secret, state }: Checked,
  settings: LdapSettings,
  { user, password }: ProviderCheckInput,
): Promise<Found> {
  const access = { settings, secret }
  const steps: Step[] = []
  for (const url of settings.urls)
    steps.push(await step(url, () => tryServer(access, url).then(() => 'connection and bind succeeded')))
  let externalUser: ExternalUser | undefined
  if (user !== undefined)
    steps.push(
      await step(`look up ${user}`, async () => {
        externalUser = await lookUp(access, user)
        if (!externalUser) throw new Error('user not found under user_base')
        return `found user ${externalUser.name} in ${externalUser.groups.length} groups`
      }),
    )
  if (externalUser && user !== undefined && password !== undefined)
    steps.push(
      await step('check password', async () => {
        if (!(await checkPassword(access, user, password)))
          throw new Error('the directory rejected the password')
        return 'password accepted'
      }),
    )
  return {
    ok: steps.every(({ ok }) => ok),
    steps,
    user: externalUser ? accountFor(row, state, externalUser) : null,
  }
}

function checkIssuer({ row, secret, clients }: Checked, settings: OidcSettings): Promise<Step[]> {
  clients.forget(row.name)
  const access = { name: row.name, version: row.resource_version, settings, secret }
  const discovery = step(settings.issuer, async () => {
    const about = (await clients.configuration(access)).serverMetadata()
    const lacks = [
      ...(about.device_authorization_endpoint ? [] : ['device login (used by the CLI)']),
      ...(about.end_session_endpoint ? [] : ['logout at the provider']),
    ]
    return lacks.length ? `connected; not supported: ${lacks.join(', ')}` : 'connected'
  })
  return discovery.then((one) => [one])
}

async function step(what: string, work: () => Promise<string>): Promise<Step> {
  try {
    return { what, ok: true, message: await work() }
  } catch (error) {
    return { what, ok: false, message: errorText(error) }
  }
}

/** Formats an error with its cause. Only admins may see the result. */
function errorText(error: unknown): string {
  if (!(error instanceof Error)) return clip(String(error))
  const cause =
    error instanceof ProblemError && error.cause instanceof Error ? `: ${error.cause.message}` : ''
  const text = error.message + cause
  const plain = explanations.find(([code]) => code.test(text))?.[1]
  return clip(plain === undefined ? text : `${plain} (${text})`)
}

/** Explanations of common network and TLS errors. */
const explanations: readonly (readonly [RegExp, string])[] = [
  [/ECONNREFUSED/, 'connection refused; check the address and port'],
  [/ENOTFOUND|EAI_AGAIN/, 'host name not found; check the address and DNS'],
  [/ETIMEDOUT|EHOSTUNREACH|ENETUNREACH/, 'host unreachable; check the network and firewall'],
  [
    /self.signed|unable to (get|verify)|UNABLE_TO/i,
    'the server certificate is signed by an unknown certificate authority; add it to the ca setting',
  ],
  [/certificate has expired|CERT_HAS_EXPIRED/, 'the server certificate has expired'],
  [/ALTNAME_INVALID|does not match certificate/, 'the server certificate does not match the host name'],
]

function accountFor(row: IdentityProviderRow, state: State, { name, groups }: ExternalUser): Found['user'] {
  const isIn = membership(row, groups)
  const teams = [...state.teams.values()].filter((team) => isIn(team.groups)).map((team) => team.name)
  const isAdmin = isIn(row.settings.admin_groups)
  const role = isAdmin ? 'admin' : (state.users.get(name)?.role ?? row.settings.role)
  return { name, groups: [...groups], teams, role }
}
