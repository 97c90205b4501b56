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
): Promise<Installed> => install(host, installation, progressLines(terminal, host.target))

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
