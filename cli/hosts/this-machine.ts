import os from 'node:os'
import { advertisedAddress, connectLocally, type Host } from '../../onboarding/index.ts'
import { UsageError } from '../failure.ts'
import { askText } from '../prompt.ts'
import type { Terminal } from '../terminal.ts'
import { type SshCredentials, withPrompts } from './ssh-login.ts'

export interface DeviceAddress {
  readonly device: string
  readonly address: string
}

/** The networks of container engines and hypervisors, which other machines cannot reach. */
const internalDevice = /^(docker|br-[0-9a-f]{12}$|virbr|lx[cd]br|incusbr|podman|cni|veth|vboxnet|vmnet)/
const internalAddress = /^(127\.|169\.254\.|::1$|fe80:)/

const ownAddresses = (): DeviceAddress[] =>
  Object.entries(os.networkInterfaces()).flatMap(([device, all = []]) =>
    all.map(({ address }) => ({ device, address })),
  )

/** Returns whether this is a Linux machine with this address. A loopback address may be the end of a tunnel. */
export const isOwnAddress = (ip: string): boolean =>
  process.platform === 'linux' &&
  !internalAddress.test(ip) &&
  ownAddresses().some(({ address }) => address === ip)

/** Gets root on this machine, and prompts for the sudo password if needed. Throws UsageError and HostError. */
export function localLogin(terminal: Terminal, answers: { current: SshCredentials }): Promise<Host> {
  if (process.platform !== 'linux')
    throw new UsageError(
      'No host specified, and this computer cannot be a node: the agent runs only on Linux.',
      'Add the Linux hosts to the command, as in user@gpu-1, or run it on the server.',
    )
  return withPrompts(terminal, os.hostname(), answers, () =>
    connectLocally(answers.current.sudoPassword ?? answers.current.password),
  )
}

/** Returns the local host with the address at which others reach it. A node keeps its address. Throws UsageError. */
export async function withAddress(terminal: Terminal, host: Host, given: string | undefined): Promise<Host> {
  const saved = await advertisedAddress(host)
  if (saved && given && saved !== given)
    throw new UsageError(
      `This machine is already a node with the address ${saved}.`,
      'Remove --advertise, or first uninstall the agent with `submarine cluster host clean`.',
    )
  return { ...host, address: saved ?? (await chooseAddress(terminal, ownAddresses(), given)) }
}

/** Returns `given`, or the only address that others may reach, or the user's choice. Throws UsageError. */
export async function chooseAddress(
  terminal: Terminal,
  all: readonly DeviceAddress[],
  given: string | undefined,
): Promise<string> {
  const usable = all.filter((one) => !internalDevice.test(one.device) && !internalAddress.test(one.address))
  const ipv4 = usable.filter(({ address }) => !address.includes(':'))
  const choices = ipv4.length ? ipv4 : usable
  const list = choices.map(({ address, device }) => `${address} (${device})`).join(', ')
  const options = choices.map(({ address, device }) => `\n  --advertise ${address}   # ${device}`).join('')
  const hint = choices.length
    ? `Add the address at which users and other nodes reach it:${options}`
    : 'Connect it to a network. For a cluster that only this machine uses, add --advertise 127.0.0.1.'
  const known = (address: string): string => {
    if (all.some((one) => one.address === address)) return address
    throw new UsageError(`${JSON.stringify(address)} is not an IP address of this machine.`, hint)
  }
  if (given !== undefined) return known(given)
  if (!choices[0]) throw new UsageError('This machine has no network address.', hint)
  if (choices.length === 1) return choices[0].address
  const several = `This machine has several addresses: ${list}.`
  if (!terminal.interactive) throw new UsageError(several, hint)
  terminal.err(`${several}\n`)
  return known(await askText(terminal, 'Address at which users and other nodes reach it: '))
}
