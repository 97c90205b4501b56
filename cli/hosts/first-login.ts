import type { Founded } from '../../onboarding/index.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { type Context, loadConfig, saveConfig, withContext } from '../connection/config.ts'
import { connect } from '../connection/open.ts'
import type { Terminal } from '../terminal.ts'

/** The sign-in to this cluster that is kept here and still counts. */
export async function keptSignIn(terminal: Terminal, cluster: string): Promise<Context | undefined> {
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
    await transport.close()
  }
}

/**
 * Signs in to a cluster that was just made, keeps the sign-in, and gives admin the password that somebody chose. Called
 * again after a failure it finds what it did.
 */
export async function signInFirst(
  terminal: Terminal,
  { cluster, origin, ca, user, password }: Founded,
  chosen: string | undefined,
): Promise<void> {
  const kept = await keptSignIn(terminal, cluster.id)
  const context = kept ?? (await signIn(terminal, { cluster, origin, ca, user, password }))
  if (chosen === undefined) {
    terminal.err(`The password of admin, kept nowhere else:\n\n  ${password}\n\n`)
    return
  }
  const { client, transport } = connect(terminal, context)
  await client
    .call('me.set_password', { body: { old: password, new: chosen } })
    .catch((error: unknown) => {
      // An earlier run got as far as that.
      if (!kept || !(error instanceof ProblemError) || error.code !== 'bad_credentials') throw error
    })
    .finally(() => transport.close())
}

async function signIn(
  terminal: Terminal,
  { cluster, origin, ca, user, password }: Founded,
): Promise<Context> {
  const { client, transport } = connect(terminal, { addresses: [origin], ca })
  const { token, expires_at } = await client
    .call('login.create', { body: { user, password } })
    .finally(() => transport.close())
  const context: Context = { name: cluster.name, cluster, addresses: [origin], ca, user, token, expires_at }
  await saveConfig(terminal, withContext(await loadConfig(terminal), context))
  return context
}
