import { setTimeout as delay } from 'node:timers/promises'
import { message } from '../../contract/messages/hosts.ts'
import { HostError } from '../../client/host-error.ts'
import { fixLog, quoted, undoFile } from '../install/on-host.ts'
import type { Host } from '../ssh/host.ts'
import type { Check, CheckId, CheckOptions } from './check.ts'
import { asCheck, findingOf } from './preflight.ts'

/** A repair may wait for automatic updates, and then install a package from a slow mirror. */
const timeoutMs = 20 * 60_000
/** Installing a program can reveal that it must also be configured. */
const maxCommands = 3

const isLocked = /Could not get lock/
const isOffline = /Failed to fetch|Failed to download|Cannot download|Curl error/

/**
 * Runs the check's command if the check is `fixable`, then repeats the check. `onLine` receives the command's output.
 * Throws HostError `step_failed` if the command fails.
 */
export async function repair(
  host: Host,
  id: CheckId,
  wanted: CheckOptions = {},
  onLine: (line: string) => void = () => undefined,
): Promise<Check> {
  const tried = new Set<string>()
  let found = await findingOf(host, id, wanted)
  while (found.fixable && found.command && !tried.has(found.command) && tried.size < maxCommands) {
    const { command, undo } = found
    tried.add(command)
    const { code, out } = await runFix(host, fixScript(command, undo), onLine)
    found = await findingOf(host, id, wanted)
    if (code !== 0 && found.state !== 'ok') throw failure(command, code, out)
    // A service that was started or reloaded takes a moment to answer.
    for (let tries = 0; found.state !== 'ok' && found.command === command && tries < 20; tries++) {
      await delay(1_000)
      found = await findingOf(host, id, wanted)
    }
  }
  return asCheck(id, found)
}

/**
 * The command writes to a file, so that a lost connection does not kill the package manager halfway. The next run waits
 * for it. Ubuntu's needrestart would restart unrelated services without asking.
 */
const fixScript = (command: string, undo: string | undefined): string => `# ${command}
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
mkdir -p /run/lock
exec 9>/run/lock/submarine-onboarding
command -v flock >/dev/null && { flock -n 9 || { echo 'Waiting for an earlier fix to finish.'; flock 9; }; }
${undo ? `mkdir -p /etc/submarine; printf '%s\\n' ${quoted(undo)} >>${undoFile}` : ''}
: >${fixLog}
(${command}; code=$?; sync -f /etc /usr /var/lib; exit $code) >>${fixLog} 2>&1 9>&- &
tail -n +1 -s 0.2 -f --pid=$! ${fixLog}
wait $!`

/** Retries while another program, usually unattended-upgrades, holds one of apt's locks. dnf waits by itself. */
async function runFix(host: Host, script: string, onLine: (line: string) => void) {
  const deadline = Date.now() + timeoutMs
  for (;;) {
    const done = await host.run(script, { onLine, timeoutMs })
    if (done.code === 0 || !isLocked.test(done.out) || Date.now() > deadline) return done
    onLine('Waiting for the other package manager to finish.')
    await delay(10_000)
  }
}

function failure(command: string, code: number, log: string): HostError {
  const lines = log.trim().split('\n')
  // Without package lists, apt's last word is that the package does not exist.
  const cause = lines.findLast((line) => isOffline.test(line))
  const errors = lines.filter((line) => /^(E|error):/i.test(line)).slice(-2)
  const output = [...new Set([cause ?? [], errors].flat())].join(' ') || lines.at(-1)
  const text = message('fix.failed', { command, output: output || message('exitCode', { code }) })
  return new HostError('step_failed', text, {
    hint: message(cause ? 'fix.offlineHint' : 'fix.failedHint'),
    command: `cat ${fixLog}`,
  })
}
