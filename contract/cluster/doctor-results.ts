// Creates the doctor's result lines. The agent and the CLI share this, because the CLI checks its own connections.
import type { Message } from '../messages/catalog.ts'
import { message, render } from '../messages/cluster.ts'
import type { DoctorCheck, DoctorPort } from './doctor.ts'
import { formatPorts, portRanges } from './ports.ts'

export type Finding = Omit<DoctorCheck, 'node' | 'check'>

const worded = (text: Message) => ({ message: render(text).slice(0, 4000), text })

export const passed = (text: Message): Finding => ({ status: 'passed', ...worded(text) })
export const skipped = (reason: Message): Finding => ({ status: 'skipped', ...worded(reason) })
export const failed = (text: Message, fix: Message): Finding => ({
  status: 'failed',
  ...worded(text),
  fix: render(fix),
  fix_text: fix,
})

export const warning = (text: Message, fix: Message): Finding => ({ ...failed(text, fix), status: 'warning' })

/** With less free space for images, the pull of one CUDA image can fail. */
export const minImageBytes = 10 * 1024 ** 3

/** How long a test connection may take, in ms. */
export const dialMs = 5000

/** One connection to a port. `error` is a code such as ECONNREFUSED, or null if the port is open. */
export interface Dialed extends DoctorPort {
  readonly from: string | Message
  readonly error: string | null
}

const ranges: Partial<Record<DoctorPort['purpose'], string>> = {
  sessions: formatPorts(portRanges.sessions),
  ranks: formatPorts(portRanges.ranks),
  frameworks: formatPorts(portRanges.betweenNodes),
}

/** Returns a failure for each closed port of a node, or else one line that lists the open ports. */
export function judgePorts(dialed: readonly Dialed[]): Finding[] {
  const rangeOf = ({ purpose, port }: DoctorPort) => ranges[purpose] ?? String(port)
  const closed = dialed.filter(({ error }) => error !== null)
  const failures = [...new Set(closed.map(({ purpose }) => purpose))].flatMap((purpose) => {
    const all = closed.filter((one) => one.purpose === purpose)
    const from = all.map((one) => one.from)
    const fix = purpose === 'frameworks' ? 'doctor.fix.all_ports' : 'doctor.fix.port'
    return all
      .slice(0, 1)
      .map((first) =>
        failed(
          message('doctor.port_closed', { purpose, port: first.port, from, error: first.error ?? '' }),
          message(fix, { range: rangeOf(first) }),
        ),
      )
  })
  if (failures.length) return failures
  const ports = new Set(dialed.map(({ port }) => String(port)))
  const from = new Set(dialed.map((one) => one.from))
  return [passed(message('doctor.ports_open', { ports: [...ports], from: [...from] }))]
}
