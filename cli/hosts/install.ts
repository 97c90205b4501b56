import { render } from '../../contract/messages/hosts.ts'
import {
  type Host,
  install,
  type Installation,
  type Installed,
  type Progress,
  stepTitles,
} from '../../onboarding/index.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'

/** Installs the agent on a host and prints each step. Throws HostError. */
export const installAgent = (
  terminal: Terminal,
  host: Host,
  installation: Installation,
): Promise<Installed> => {
  const print = progressLines(terminal, host.target)
  let hasBegun = false
  return install(host, installation, (event) => {
    // A host that was a node before has no upload step, and nothing to undo.
    hasBegun ||= event.step === 'upload'
    print(event)
    if (hasBegun && event.type === 'step' && event.state === 'failed')
      terminal.err(
        `  ${plain(host.target)}  ${stepTitles[event.step]}: failed. To resume, run this command again. To undo, run: submarine cluster host clean${host.isLocal ? '' : ` ${plain(host.target)}`}\n`,
      )
  })
}

/** Prints a line for each finished or slow step and, on a terminal, the upload progress. */
function progressLines(terminal: Terminal, target: string): (event: Progress) => void {
  const begun = new Map<string, number>()
  let percent = -1
  return (event) => {
    const head = `  ${plain(target)}  ${stepTitles[event.step]}`
    if (event.type === 'bytes') {
      const now = Math.floor((event.done / event.total) * 100)
      if (!terminal.interactive || now === percent) return
      percent = now
      terminal.err(`\r${head} ${now} %`)
    } else if (event.type === 'step' && event.state === 'running') {
      if (!begun.has(event.step)) begun.set(event.step, Date.now())
      if (event.detail !== null) terminal.err(`${head}: ${render(event.detail)}\n`)
    } else if (event.type === 'step' && event.state === 'done') {
      const seconds = ((Date.now() - (begun.get(event.step) ?? 0)) / 1000).toFixed(1)
      terminal.err(
        `${percent >= 0 ? '\r' : ''}${head}: ${event.detail ? render(event.detail) : `${seconds} s`}\n`,
      )
      percent = -1
    }
  }
}
