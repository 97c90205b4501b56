import { render } from '../../contract/messages/hosts.ts'
import { counted } from '../../contract/grammar/counted.ts'
import {
  blocksInstall,
  type Check,
  check as runCheck,
  type Host,
  preflight,
  repair,
  type CheckOptions,
  storeDirOf,
} from '../../onboarding/index.ts'
import { Exit, exitCode } from '../failure.ts'
import { plain } from '../output/table.ts'
import { askText, confirm } from '../prompt.ts'
import type { Style, Terminal } from '../terminal.ts'
import { readStoreDir } from './store-dir.ts'

const marks: Readonly<Record<Check['state'], readonly [string, Style]>> = {
  ok: ['ok', 'green'],
  warn: ['warning', 'yellow'],
  failed: ['failed', 'red'],
  unknown: ['unknown', 'yellow'],
}

/** Formats one check result, with the reason and the fix if it did not pass. */
export function checkLine(terminal: Terminal, check: Check): string {
  const [word, style] = marks[check.state]
  const line = `  ${terminal.paint(style, word.padEnd(8))} ${check.title.padEnd(22)} ${plain(render(check.what))}\n`
  if (check.state === 'ok') return line
  const more = [
    check.why && render(check.why),
    check.command === null ? null : `Run on the host as root: ${check.command}`,
  ]
  return line + more.flatMap((text) => (text === null ? [] : `${' '.repeat(34)}${plain(text)}\n`)).join('')
}

/**
 * Runs and prints a host's preflight checks, applies the fixes that the user allows, and returns the final
 * results.
 */
export async function runPreflight(
  terminal: Terminal,
  host: Host,
  wanted: CheckOptions,
  { fix, yes, ignore = [] }: { fix?: boolean; yes?: boolean; ignore?: readonly string[] },
): Promise<Check[]> {
  terminal.err(`${terminal.paint('bold', plain(host.target))}\n`)
  const show = (check: Check) => terminal.err(checkLine(terminal, check))
  const improves = ({ id }: Check) => fix && id === 'restore' && !ignore.includes(id)
  const isBroken = (check: Check) => (blocksInstall(check, ignore) || improves(check)) && check.fixable
  // The user must not be told to run a command that --fix is about to run.
  const showBeforeFix = (check: Check) => show(fix && isBroken(check) ? { ...check, command: null } : check)
  const checks = await preflight(host, wanted, showBeforeFix)
  const after: Check[] = []
  for (const first of checks) {
    // Some checks need Docker, which an earlier fix may have started.
    const isStale = first.state === 'unknown' && after.some((one) => !checks.includes(one))
    const check = isStale ? await runCheck(host, first.id, wanted) : first
    if (isStale) showBeforeFix(check)
    const ask = () =>
      confirm(
        terminal,
        `${check.title}: ${plain(render(check.what))}. Run \`${plain(check.command ?? '')}\` on the host?`,
      )
    if (isBroken(check) && (fix || (terminal.interactive && !yes && (await ask())))) {
      terminal.err(`  Fixing: ${plain(check.command ?? '')}\n`)
      const repaired = await repair(host, check.id, wanted, progressOf(terminal))
      show(repaired)
      after.push(repaired)
    } else after.push(check)
  }
  return after
}

/** Runs the checks before an installation. On a terminal, the user can replace the proposed store directory. */
export async function planInstall(
  terminal: Terminal,
  host: Host,
  wanted: CheckOptions,
  options: Parameters<typeof runPreflight>[3] & { storeDir?: string },
): Promise<HostPlan> {
  const checks = await runPreflight(terminal, host, { ...wanted, storeDir: options.storeDir }, options)
  const proposed = options.storeDir ?? storeDirOf(checks)
  const asks = proposed && !options.storeDir && terminal.interactive && !options.yes
  const question = `Store directory (/var/lib/submarine for the system disk) [${proposed}]: `
  const answer = asks && (await askText(terminal, question))
  if (!answer || /^y(es)?$/i.test(answer)) return { host, checks, storeDir: proposed }
  const storeDir = readStoreDir(answer)
  const again = await runCheck(host, 'storage', { ...wanted, storeDir })
  terminal.err(checkLine(terminal, again))
  return { host, checks: checks.map((one) => (one.id === 'storage' ? again : one)), storeDir }
}

export interface HostPlan {
  readonly host: Host
  readonly checks: readonly Check[]
  readonly storeDir: string | undefined
}

/** Shows a line of a fix's output every few seconds. A package manager prints hundreds. */
function progressOf(terminal: Terminal): (line: string) => void {
  let shown = Date.now()
  return (line) => {
    const text = line.trim().split('\r').at(-1) ?? ''
    if (!text || (Date.now() - shown < 3_000 && !text.startsWith('Waiting'))) return
    shown = Date.now()
    terminal.err(`    ${terminal.paint('dim', plain(text))}\n`)
  }
}

/** Returns what to do about failed checks. `fix` says whether --fix was given. */
export function failureHint(failed: readonly Check[], fix = false): string {
  if (!fix && failed.some(({ fixable }) => fixable)) return 'Use --fix to apply the available fixes.'
  return failed.every(({ command }) => command !== null)
    ? 'Run the commands above, then try again.'
    : 'Follow the advice under each failed check, then try again.'
}

/** Throws Exit if a check that is not ignored failed on any host, so that nothing is installed. */
export function requireChecksPassed(
  checks: readonly Check[],
  { ignore = [], fix }: { ignore?: readonly string[]; fix?: boolean },
): void {
  const broken = checks.filter((check) => blocksInstall(check, ignore))
  if (!broken.length) return
  const hint = failureHint(broken, fix)
  const ids = [...new Set(broken.map((check) => check.id))]
  throw new Exit(
    exitCode.failure,
    `error: ${counted(broken.length, 'check')} failed. The agent was not installed.\nhint: ${hint} To continue anyway, add: ${ids.map((id) => `--ignore ${id}`).join(' ')}\n`,
  )
}
