import { hostname, networkInterfaces } from 'node:os'
import { formatAddress, parseAddress } from './host-port.ts'
import type { AgentOptions } from '../daemon/options.ts'
import { nodeNameOf } from '../../contract/grammar/node-name.ts'
import { ProblemError } from '../../contract/index.ts'

/** Returns the address to listen on and the address to advertise. Throws ProblemError `invalid_request`. */
export function addressesOf(options: Pick<AgentOptions, 'bind' | 'advertise' | 'gatewayPort'>): {
  host: string
  port: number
  advertise: string
  /** If it is 0, the gateway sets it once it listens. */
  gatewayPort: number
} {
  const bind = parseAddress(options.bind ?? `0.0.0.0:${parseAddress(options.advertise ?? '')?.port ?? 7460}`)
  if (!bind)
    throw new ProblemError('invalid_request', `Invalid --bind address ${options.bind}: expected HOST:PORT.`)
  const advertise = options.advertise ?? formatAddress(isAny(bind.host) ? ownAddress() : bind.host, bind.port)
  if (!parseAddress(advertise))
    throw new ProblemError('invalid_request', `Invalid --advertise address ${advertise}: expected HOST:PORT.`)
  return { ...bind, advertise, gatewayPort: options.gatewayPort ?? (bind.port + 1) % 65_536 }
}

export const isAny = (host: string): boolean => host === '0.0.0.0' || host === '::'

/** The bridges of Docker and libvirt can be up before the network is. */
export const localBridge = /^(docker\d|br-[0-9a-f]{12}$|virbr\d)/

/** Returns the first IPv4 address that other hosts may reach, or the loopback address if there is none. */
export function ownAddress(): string {
  const all = Object.entries(networkInterfaces()).flatMap(([name, on = []]) =>
    localBridge.test(name) ? [] : on,
  )
  const usable = all.filter(({ family, internal }) => family === 'IPv4' && !internal)
  return usable.find(({ address }) => !address.startsWith('169.254.'))?.address ?? '127.0.0.1'
}

/** Returns the name of the network interface that has an IP address. */
export const deviceOf = (ip: string): string | undefined =>
  Object.entries(networkInterfaces()).find(([, all]) => all?.some(({ address }) => address === ip))?.[0]

export const defaultName = (): string => nodeNameOf(hostname())

export const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '::1' || host.startsWith('127.')
