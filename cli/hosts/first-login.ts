import type { CreatedCluster } from '../../onboarding/index.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { type Context, loadConfig, saveConfig, withContext } from '../connection/config.ts'
import { connect } from '../connection/open.ts'
import type { Terminal } from '../terminal.ts'

/** Returns the saved context for this cluster if its login is still valid. */
export async function savedLogin(terminal: Terminal, cluster: string): Promise<Context | undefined> {
  const context = (await loadConfig(terminal)).contexts.find((one) => one.cluster.id === cluster && one.token)
  if (!context) return undefined
  const { client, transport } = connect(terminal, context)
  try {
    await client.call('me.get', {})
    return context
  } catch (error) {
    if (error instanceof ProblemError && error.code === 'unauthenticated') return undefined
    throw error
  } finally {
    transport.close()
  }
}

/**
 * Logs in to a new cluster as admin, saves the login, and sets the chosen password if there is one. It is safe to
 * call again after a failure.
 */
export async function firstLogin(
  terminal: Terminal,
  created: CreatedCluster,
  chosen: string | undefined,
): Promise<void> {
  const { cluster, password } = created
  const saved = await savedLogin(terminal, cluster.id)
  const context = saved ?? (await logIn(terminal, created))
  if (chosen === undefined) {
    // The summary repeats it, but a host that fails to join ends the command before the summary.
    terminal.err(`Created the user admin with the password ${password} (save it now).\n`)
    return
  }
  const { client, transport } = connect(terminal, context)
  await client
    .call('me.set_password', { body: { old: password, new: chosen } })
    .catch((error: unknown) => {
      // An earlier run already changed the password.
      if (!saved || !(error instanceof ProblemError) || error.code !== 'bad_credentials') throw error
    })
    .finally(() => transport.close())
}

async function logIn(
  terminal: Terminal,
  { cluster, origin, ca, ssh, user, password }: CreatedCluster,
): Promise<Context> {
  const { client, transport } = connect(terminal, { addresses: [origin], ca, ssh })
  const { token, expires_at } = await client
    .call('login.create', { body: { user, password } })
    .finally(() => transport.close())
  const context: Context = {
    name: cluster.name,
    cluster,
    addresses: [origin],
    ca,
    ssh,
    user,
    token,
    expires_at,
  }
  await saveConfig(terminal, withContext(await loadConfig(terminal), context))
  return context
}
