import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { isThere } from '../tool.ts'

/** INPUT covers servers on this host. Docker moves its own rules to the top of FORWARD, but never above DOCKER-USER. */
const hooks = ['INPUT', 'FORWARD', 'DOCKER-USER']
const chainPrefix = 'SUBMARINE-'

/** Returns the names of the interfaces in the agent's network namespace. Reading /proc never waits for a disk. */
export const interfaceNames = (): Set<string> =>
  new Set(
    readFileSync('/proc/self/net/dev', 'utf8')
      .split('\n')
      .map((line) => line.slice(0, line.indexOf(':')).trim()),
  )

/** The filter table of one address family. Each bridge has its own chain, so several agents can share a host. */
export class FilterTable {
  readonly #program: string
  #written: ReadonlyMap<string, readonly string[]> = new Map()

  constructor(family: 4 | 6) {
    this.#program = family === 4 ? 'iptables' : 'ip6tables'
  }

  /**
   * Makes each bridge's packets pass its rules first, and removes the chains of deleted bridges. Writes only what
   * differs, in one transaction. Returns the rules that the table had before. Throws with the message of iptables.
   */
  async ensure(wanted: ReadonlyMap<string, readonly string[]>): Promise<string[]> {
    const present = (await run(this.#program, ['-S'])).split('\n')
    const changes = removeOrphans(present)
    // A firewall reload deletes this chain. Docker's next start would create it empty, and then bypass our rules.
    if (wanted.size && !present.includes('-N DOCKER-USER')) changes.push('-N DOCKER-USER')
    for (const [bridge, rules] of wanted) {
      const chain = chainPrefix + bridge
      // The listing spells rules differently, so only their number can be compared.
      const isWhole = rulesOf(present, chain).length === rules.length
      if (!isWhole || this.#written.get(bridge)?.join() !== rules.join())
        changes.unshift(`:${chain} - [0:0]`, ...rules.map((rule) => `-A ${chain} ${rule}`))
      for (const hook of hooks) changes.push(...jumpFirst(present, hook, `-i ${bridge} -j ${chain}`))
    }
    if (changes.length)
      await run(`${this.#program}-restore`, ['--noflush'], ['*filter', ...changes, 'COMMIT\n'].join('\n'))
    this.#written = wanted
    return present
  }
}

const rulesOf = (present: readonly string[], chain: string) =>
  present.filter((line) => line.startsWith(`-A ${chain} `))

/** An earlier rule could accept the packet, so only the jumps for other bridges may precede a jump. */
function jumpFirst(present: readonly string[], hook: string, jump: string): string[] {
  const rules = rulesOf(present, hook)
  const at = rules.indexOf(`-A ${hook} ${jump}`)
  if (at < 0) return [`-I ${hook} ${jump}`]
  const isFirst = rules.slice(0, at).every((rule) => rule.includes(` -j ${chainPrefix}`))
  return isFirst ? [] : [`-D ${hook} ${jump}`, `-I ${hook} ${jump}`]
}

function removeOrphans(present: readonly string[]): string[] {
  const interfaces = interfaceNames()
  return present
    .filter((line) => line.startsWith(`-N ${chainPrefix}br-`))
    .map((line) => line.slice('-N '.length))
    .filter((chain) => !interfaces.has(chain.slice(chainPrefix.length)))
    .flatMap((chain) => [
      ...present.filter((line) => line.endsWith(` -j ${chain}`)).map((line) => line.replace('-A', '-D')),
      `-F ${chain}`,
      `-X ${chain}`,
    ])
}

async function run(program: string, args: readonly string[], input = ''): Promise<string> {
  const env = { PATH: `${process.env['PATH']}:/usr/sbin:/sbin`, LC_ALL: 'C' }
  if (!(await isThere(program, env.PATH))) throw new Error(`${program} is not installed`)
  const options = { env, timeout: 10_000, maxBuffer: 2 ** 26 }
  return new Promise((resolve, reject) => {
    const child = execFile(program, ['--wait', ...args], options, (error, stdout, stderr) =>
      error
        ? reject(new Error((stderr || error.message).replaceAll('\n', ' ').trim().slice(0, 300)))
        : resolve(stdout),
    )
    // If the program exits without reading, its exit status reports the failure.
    child.stdin?.on('error', () => undefined).end(input)
  })
}
