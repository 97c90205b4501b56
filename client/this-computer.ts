// The checks that only the client can make: its connections to the nodes, and its clock.
import { connect } from 'node:net'
import type { DoctorCheck, DoctorEvent } from '../contract/cluster/doctor.ts'
import { dialMs, failed, judgePorts, skipped } from '../contract/cluster/doctor-results.ts'
import { message } from '../contract/messages/cluster.ts'
import { isLoopback } from './address.ts'
import type { Transport } from './transport.ts'

/** Generous, because the event may have waited in a proxy. */
const mostClockSeconds = 60

export async function checkThisComputer(
  { ssh, publicOrigin, answering = '' }: Transport,
  { now, nodes }: Omit<Extract<DoctorEvent, { type: 'ports' }>, 'type'>,
): Promise<DoctorCheck[]> {
  const seconds = Math.round((Date.now() - Date.parse(now)) / 1000)
  const from = message('doctor.this_computer')
  const off = message('doctor.about', { name: from, cause: message('doctor.clock_off', { seconds }) })
  const clock = Math.abs(seconds) > mostClockSeconds ? [failed(off, message('doctor.fix.clock'))] : []
  const mayBeIndirect = !!publicOrigin || isLoopback(new URL(answering).hostname)
  const results = nodes.map(async ({ node, host, ports }) => {
    const dialed = await Promise.all(
      (ssh ? [] : ports).map(async (one) => ({ ...one, from, error: await dial(host, one.port) })),
    )
    const isIndirect = ssh || (mayBeIndirect && dialed.every(({ error }) => error))
    const findings = isIndirect ? [skipped(message('doctor.indirect'))] : judgePorts(dialed)
    return findings.map((finding): DoctorCheck => ({ node, check: 'computer', ...finding }))
  })
  return [
    ...clock.map((finding): DoctorCheck => ({ node: null, check: 'clock', ...finding })),
    ...(await Promise.all(results)).flat(),
  ]
}

/** Returns the error code of a TCP connection, or null if it opens. */
function dial(host: string, port: number): Promise<string | null> {
  const socket = connect({ host, port, timeout: dialMs })
  return new Promise<string | null>((resolve) => {
    socket.on('connect', () => resolve(null)).on('timeout', () => resolve('ETIMEDOUT'))
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message))
  }).finally(() => socket.destroy())
}
