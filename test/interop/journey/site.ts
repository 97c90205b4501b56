// A network without internet access: three bare hosts, a laptop for the CLI and one for the browser.
//
// Every default route leads to a router that does not exist, so packets for the outside are lost, as behind a firewall.
// tcpdump records them.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { vi } from 'vitest'
import { eventually } from '../../cluster/lab.ts'
import { type Host, startLan } from '../../docker/lan.ts'
import { launch } from '../../e2e/browser.ts'
import { type BareHost, startHost } from '../../onboarding/host.ts'
import { chromium } from '../../setup/needs.ts'

const router = '02:00:00:00:00:fe'
const resolver = 'nameserver 192.0.2.53\noptions timeout:1 attempts:1\n'

export type Site = Awaited<ReturnType<typeof startSite>>
/** Runs a command line, and returns its trimmed stdout. Throws an error with the output if the command fails. */
export type Shell = (line: string) => Promise<string>

async function runOn(host: Host, line: string[], options: object = {}): Promise<string> {
  const [program = '', ...args] = host.command(line)
  const running = promisify(execFile)(program, args, { ...options, encoding: 'utf8', timeout: 900_000 })
  running.child.stdin?.end()
  const { stdout } = await running.catch((error: Error & { stdout: string }) => {
    throw new Error(error.message + error.stdout)
  })
  return stdout.trim()
}

/** Starts the site. `onStop` receives each step of the clean-up, to be run in reverse order. */
export async function startSite(directory: string, onStop: (step: () => unknown) => void) {
  const lan = await startLan(5)
  onStop(() => lan.stop())
  const [laptop, desktop, ...machines] = lan.hosts as [Host, Host, ...Host[]]
  const gateway = `${lan.bridge.prefix}.254`
  const cut = `ip neighbour add ${gateway} lladdr ${router} dev eth0; ip route replace default via ${gateway}`
  for (const host of lan.hosts) await runOn(host, ['sh', '-ec', cut])

  // Chromium contacts Google on its own, so the test watches the requests of its pages instead.
  const filter = `ether dst ${router} and not src host ${desktop.address}`
  const tcpdump = spawn('tcpdump', ['-nl', '--immediate-mode', '-i', lan.bridge.name, filter])
  onStop(() => tcpdump.kill())
  const packets: string[] = []
  createInterface(tcpdump.stdout).on('line', (line) => packets.push(line))
  await once(tcpdump.stderr, 'data')

  const resolvConf = path.join(directory, 'resolv.conf')
  const wrapper = path.join(directory, 'chromium')
  await writeFile(resolvConf, resolver)
  const hosts: BareHost[] = []
  for (const [at, on] of machines.entries()) {
    const host = await startHost({ on, name: `gpu-${at + 1}`, systemd: true })
    onStop(host.close)
    await host.put(resolvConf, '/etc/resolv.conf')
    hosts.push(host)
  }

  const script = `#!/bin/sh\nexec ${desktop.command([chromium() ?? '']).join(' ')} "$@"\n`
  await writeFile(wrapper, script, { mode: 0o755 })
  vi.stubEnv('CHROMIUM', wrapper)
  const browser = await launch({ PATH: process.env['PATH'], HOME: directory })
  onStop(() => browser.close())

  /** Returns the shell of a new user of the laptop, which starts in `cwd`. */
  async function shellOf(user: string, cwd: string): Promise<Shell> {
    const HOME = path.join(directory, user)
    await mkdir(`${HOME}/.local/bin`, { recursive: true })
    const options = { cwd, env: { HOME, PATH: `${HOME}/.local/bin:/usr/bin:/bin` } }
    const mount = `mount --bind ${resolvConf} /etc/resolv.conf`
    return (line) => runOn(laptop, ['unshare', '--mount', 'sh', '-ec', `${mount}\n${line}`], options)
  }

  const shells = [await shellOf('probe', directory), ...hosts.map(({ run }) => run)]
  const isProbe = (packet: string) => packet.includes('.probe.example.')
  return {
    hosts,
    browser,
    shellOf,
    /** Returns the packets that tried to leave the network since the last call. */
    outbound: () => packets.splice(0).filter((packet) => !isProbe(packet)),
    /** Checks that a DNS query from each machine ends at the missing router, and is recorded. */
    async verifyCut() {
      for (const run of shells) {
        const name = `${crypto.randomUUID()}.probe.example.`
        await run(`! getent ahostsv4 ${name}`)
        await eventually('the query is recorded', () => packets.some((packet) => packet.includes(name)))
      }
    },
  }
}
