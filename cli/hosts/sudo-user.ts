// `sudo submarine cluster create` runs as root, but its user runs the next commands without sudo.
import os from 'node:os'
import { loadConfig, saveConfig, withContext } from '../connection/config.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'

const isUnderSudo = ({ env }: Terminal): boolean => process.getuid?.() === 0 && Number(env.SUDO_UID) > 0

/** Under sudo, selects root's own configuration. `sudo -E` keeps HOME, and would leave root's files in the user's home. */
export const withOwnConfig = (terminal: Terminal): Terminal =>
  isUnderSudo(terminal) ? inHome(terminal, terminal.env) : terminal

const inHome = (terminal: Terminal, env: Terminal['env']): Terminal => ({
  ...terminal,
  env: { ...env, HOME: os.userInfo().homedir, XDG_CONFIG_HOME: undefined },
})

/** Under sudo, also saves the login to this cluster for the user who ran sudo. Prints a warning if that fails. */
export async function shareLogin(terminal: Terminal, cluster: string): Promise<void> {
  if (!isUnderSudo(terminal)) return
  const context = (await loadConfig(terminal)).contexts.find((one) => one.cluster.id === cluster)
  if (!context) return
  const { SUDO_UID, SUDO_GID, SUDO_USER = '' } = terminal.env
  try {
    // Root cannot write to a home on NFS, and must not follow the user's symlinks.
    process.setegid?.(Number(SUDO_GID))
    process.seteuid?.(Number(SUDO_UID))
    const theirs = inHome(terminal, {})
    await saveConfig(theirs, withContext(await loadConfig(theirs), context))
  } catch (error) {
    terminal.err(
      `warning: Only root is logged in, not ${plain(SUDO_USER)}: ${plain((error as Error).message)}\nhint: Run without sudo: submarine login ${context.addresses[0]} --user admin\n`,
    )
  } finally {
    process.seteuid?.(0)
    process.setegid?.(0)
  }
}
