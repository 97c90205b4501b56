import { spawn } from 'node:child_process'
import { copyFile } from 'node:fs/promises'
import os from 'node:os'
import { message } from '../contract/messages/hosts.ts'
import { HostError } from '../client/host-error.ts'
import { streamOf } from '../client/ssh-tunnel.ts'
import { type Host, type Link, runOn } from './ssh/host.ts'
import { rightsOf } from './ssh/rights.ts'

/** Without systemd, the agent inherits the scripts' variables, so they get only what a login would have. */
const inherited = /^(HOME|SSH_CONNECTION|(https?|all|no)_proxy)$/i

/**
 * Returns this Linux machine as a host, with a loopback `address` that the caller may replace. Throws HostError
 * `sudo_password_needed` and `sudo_refused` as `connect` does.
 */
export async function connectLocally(sudoPassword: string | undefined): Promise<Host> {
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => inherited.test(name)))
  const link: Link = {
    exec: (command, opened) => {
      // As over SSH, there is no terminal: Ctrl-C cannot stop a package manager halfway, and sudo does not rely on
      // a remembered password that may expire during the installation.
      const child = spawn('/bin/sh', ['-c', command], {
        cwd: '/',
        detached: true,
        env: { ...env, PATH: '/usr/local/bin:/usr/bin:/bin' },
      })
      const channel = Object.assign(streamOf(child), { stderr: child.stderr, close: () => channel.destroy() })
      child.on('exit', (status) => channel.emit('exit', status))
      opened(undefined, channel)
    },
    upload: ({ from, to }) =>
      copyFile(from, to).catch((cause: Error) => {
        throw new HostError('step_failed', message('upload.cannotWrite', { path: to, output: cause.message }))
      }),
    close: () => undefined,
  }
  const target = os.hostname()
  const { username: user } = os.userInfo()
  const rights = await rightsOf(link, { user, host: target }, sudoPassword)
  return {
    target,
    user,
    isLocal: true,
    rights: rights.kind,
    address: '127.0.0.1',
    run: (script, options) => runOn(link, rights, script, options),
    upload: link.upload,
    close: link.close,
  }
}
