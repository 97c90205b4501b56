// A simulated LAN on one machine: a bridge, and one network namespace per host. The machine itself has the
// address .1, so that tests can reach every host. No real network is affected.
import { execFile, execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { promisify } from 'node:util'

const exec = promisify(execFile)

export interface Bridge {
  name: string
  /** The first three octets of the subnet. The machine is `${prefix}.1`. */
  prefix: string
  remove(): Promise<void>
}

export interface Host {
  name: string
  address: string
  /** Wraps a command line so that it runs on this host. */
  command(line: string[]): string[]
  /** Changes the host's address. */
  setAddress(address: string): Promise<void>
  /** Disconnects the host from the network until `plug` is called. */
  unplug(): Promise<void>
  plug(): Promise<void>
}

export interface Lan {
  bridge: Bridge
  hosts: Host[]
  stop(): Promise<void>
}

/**
 * Creates a bridge with the first free name. The subnet is derived from the name, so subnets never overlap.
 */
export async function claimBridge(): Promise<Bridge> {
  await removeAbandoned()
  for (let number = 0; number < 250; number++) {
    const name = `subm${number}`
    if (!(await ip('link', 'add', name, 'type', 'bridge').then(yes, isTaken))) continue
    const removeOnExit = () => execFileSync('ip', ['link', 'del', name], { stdio: 'ignore' })
    process.once('exit', removeOnExit)
    await ip('link', 'set', name, 'alias', `${process.pid}`)
    const prefix = `10.213.${number}`
    await ip('addr', 'add', `${prefix}.1/24`, 'dev', name)
    await ip('link', 'set', name, 'up')
    const remove = async () => {
      process.removeListener('exit', removeOnExit)
      await ip('link', 'del', name)
    }
    return { name, prefix, remove }
  }
  throw new Error('250 test bridges exist (ip link show type bridge).')
}

/** Removes the networks of test processes that were killed: a bridge's alias is its owner's process id. */
async function removeAbandoned() {
  for (const name of (await readdir('/sys/class/net')).filter((one) => /^subm\d+$/.test(one))) {
    const owner = (await readFile(`/sys/class/net/${name}/ifalias`, 'utf8').catch(() => '')).trim()
    if (owner === '' || existsSync(`/proc/${owner}`)) continue
    const hosts = (await readdir('/run/netns').catch(() => [])).filter((one) => one.startsWith(`${name}-`))
    for (const host of hosts) await ip('netns', 'del', host)
    await ip('link', 'del', name)
  }
}

/** Starts a network with `size` hosts. The first has the address `${prefix}.11`. */
export async function startLan(size: number): Promise<Lan> {
  const bridge = await claimBridge()
  const created: { host: Host; remove: () => Promise<void> }[] = []
  const stop = async () => {
    for (const { remove } of created) await remove()
    await bridge.remove()
  }
  try {
    for (let number = 1; number <= size; number++) created.push(await addHost(bridge, number))
  } catch (error) {
    await stop()
    throw error
  }
  return { bridge, hosts: created.map(({ host }) => host), stop }
}

/** Blocks all traffic that leaves the LAN. Returns a function that counts each host's dropped packets. */
export async function cutOff({ bridge, hosts }: Lan): Promise<() => Promise<number[]>> {
  const run = async (host: Host, ...args: string[]) => {
    const [command = '', ...rest] = host.command(['iptables', '--wait', '--table', 'mangle', ...args])
    return (await exec(command, rest)).stdout
  }
  // Container traffic also passes this chain, before NAT.
  const outward = ['--out-interface', 'eth0', '!', '--destination', `${bridge.prefix}.0/24`]
  const unicast = ['--match', 'addrtype', '--dst-type', 'UNICAST']
  for (const host of hosts)
    await run(host, '--append', 'POSTROUTING', ...outward, ...unicast, '--jump', 'DROP')
  const count = async (host: Host) => {
    const rules = await run(host, '--list', 'POSTROUTING', '--verbose', '--exact', '--numeric')
    return Number(/^ *(\d+) +\d+ +DROP /m.exec(rules)?.[1])
  }
  return () => Promise.all(hosts.map(count))
}

async function addHost(bridge: Bridge, number: number) {
  const name = `${bridge.name}-${number}`
  const veth = `${bridge.name}h${number}`
  // We own the bridge's name, so an existing namespace or link with these names is a leftover of a killed run.
  if (existsSync(`/run/netns/${name}`)) await ip('netns', 'del', name)
  await ip('netns', 'add', name)
  const removeOnExit = () => execFileSync('ip', ['netns', 'del', name], { stdio: 'ignore' })
  process.once('exit', removeOnExit)
  const inside = (...args: string[]) => ip('-n', name, ...args)

  if (existsSync(`/sys/class/net/${veth}`)) await ip('link', 'del', veth).catch(() => undefined)
  await ip('link', 'add', veth, 'master', bridge.name, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', name)
  await ip('link', 'set', veth, 'up')
  await inside('link', 'set', 'lo', 'up')

  const host: Host = {
    name,
    address: '',
    // Not `ip netns exec`: that mounts a fresh /sys, without the cgroups that a Docker Engine needs.
    command: (line) => ['nsenter', `--net=/run/netns/${name}`, ...line],
    setAddress: async (address) => {
      await inside('addr', 'flush', 'dev', 'eth0', 'scope', 'global')
      await inside('addr', 'add', `${address}/24`, 'dev', 'eth0')
      await inside('link', 'set', 'eth0', 'up')
      await inside('route', 'replace', 'default', 'via', `${bridge.prefix}.1`)
      host.address = address
    },
    unplug: () => ip('link', 'set', veth, 'down'),
    plug: () => ip('link', 'set', veth, 'up'),
  }
  const remove = async () => {
    process.removeListener('exit', removeOnExit)
    // The kernel would remove the link only after the last process in the namespace exits.
    await ip('link', 'del', veth)
    await ip('netns', 'del', name)
  }
  await host.setAddress(`${bridge.prefix}.${10 + number}`)
  return { host, remove }
}

async function ip(...args: string[]) {
  await exec('ip', args)
}

const yes = () => true

function isTaken(error: { stderr?: string }) {
  if (error.stderr?.includes('File exists')) return false
  throw error as Error
}
