import { render } from '../../contract/messages/hosts.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { type Check, type Host, preflight, repair, type Wanted } from '../../onboarding/index.ts'
import { Exit, exitCode } from '../failure.ts'
import { plain } from '../output/table.ts'
import { confirm } from '../prompt.ts'
import type { Style, Terminal } from '../terminal.ts'

const marks: Readonly<Record<Check['state'], readonly [string, Style]>> = {
  ok: ['ok', 'green'],
  warn: ['warning', 'yellow'],
  failed: ['failed', 'red'],
  unknown: ['unknown', 'yellow'],
}

/** One check, and where it is not well what to do about it. */
export function checkLine(terminal: Terminal, check: Check): string {
  const [word, style] = marks[check.state]
  const line = `  ${terminal.paint(style, word.padEnd(8))} ${check.title.padEnd(22)} ${plain(render(check.what))}\n`
  if (check.state === 'ok') return line
  const more = [
    check.why && render(check.why),
    check.command === null ? null : `on the host, as root: ${check.command}`,
  ]
  return line + more.flatMap((text) => (text === null ? [] : `${' '.repeat(34)}${plain(text)}\n`)).join('')
}

/** Shows all checks of a host as they come, mends what may be mended, and returns how it stands in the end. */
export async function lookAt(
  terminal: Terminal,
  host: Host,
  wanted: Wanted,
  { fix, yes }: { fix?: boolean; yes?: boolean },
): Promise<Check[]> {
  terminal.err(`${terminal.paint('bold', plain(host.target))}\n`)
  const show = (check: Check) => terminal.err(checkLine(terminal, check))
  const checks = await preflight(host, wanted, show)
  const after: Check[] = []
  for (const check of checks) {
    const broken = check.state === 'failed' && check.fixable
    const ask = () =>
      confirm(
        terminal,
        `${check.title}: ${plain(render(check.what))}. Run \`${plain(check.command ?? '')}\` there?`,
      )
    if (broken && (fix || (terminal.interactive && !yes && (await ask())))) {
      terminal.err(`  Repairing: ${plain(check.command ?? '')}\n`)
      const mended = await repair(host, check.id, wanted)
      show(mended)
      after.push(mended)
    } else after.push(check)
  }
  return after
}

/** Work would not run there: nothing is installed on any host before all are well. */
export function refuseBroken(
  looked: readonly { host: Host; checks: readonly Check[] }[],
  ignored: readonly string[],
): void {
  const broken = looked.flatMap(({ host, checks }) =>
    checks
      .filter(({ id, state }) => state === 'failed' && !ignored.includes(id))
      .map((check) => ({ host, check })),
  )
  if (!broken.length) return
  const hint = broken.some(({ check }) => check.fixable)
    ? 'Give --fix to have repaired what can be, or run the commands above.'
    : 'Run the commands above, then the same again.'
  const ids = [...new Set(broken.map(({ check }) => check.id))]
  throw new Exit(
    exitCode.failure,
    `error: ${counted(broken.length, 'check')} failed; nothing was installed\nhint: ${hint} To go on all the same: ${ids.map((id) => `--ignore ${id}`).join(' ')}\n`,
  )
}
