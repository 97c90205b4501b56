import type { Client, ClientChannel } from 'ssh2'
import { HostError } from '../host-error.ts'

/** How a command ended, and what it wrote. */
export interface Ended {
  readonly code: number
  readonly out: string
  readonly err: string
}

export interface RunOptions {
  /** As the user who signed in, not as root. */
  readonly plain?: boolean
  /** Given each line as it is written, of both streams. */
  readonly onLine?: (line: string) => void
  /** After so long it counts as hanging. Default: a minute. */
  readonly patienceMs?: number
}

/** How commands become root's. */
export type Rights =
  { readonly kind: 'root' | 'sudo' } | { readonly kind: 'sudo password'; readonly password: string }

/** A host that we are signed in to, with root's rights. */
export interface Host {
  /** As it was asked for: `lab@10.0.0.5`. */
  readonly target: string
  readonly user: string
  readonly rights: Rights['kind']
  /** The host's own address in the network in which it was reached. */
  readonly address: string
  /** Runs a POSIX shell script, whatever shell the user has. Throws HostError only where the host does not answer. */
  readonly run: (script: string, options?: RunOptions) => Promise<Ended>
  readonly client: Client
  readonly close: () => void
}

/** Reads the whole script first, so that no command in it can eat the rest from stdin. */
const shell = `sh -c 'script=$(cat); exec </dev/null; eval "$script"'`
const prefix: Record<Rights['kind'], string> = {
  root: 'env LC_ALL=C',
  sudo: 'env LC_ALL=C sudo -n --',
  // -k: the password is asked for each time, so that its line never becomes part of the script.
  'sudo password': 'env LC_ALL=C sudo -k -S -p "" --',
}
/** What is root's is found also where a user's PATH does not lead; what programs say is in English, so that we understand it. */
const surroundings = 'PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin LC_ALL=C; export PATH LC_ALL\n'
/** What the user's own start files print comes before it, and is none of ours. */
const begins = 'submarine: begins'

export async function runOn(
  client: Client,
  rights: Rights,
  script: string,
  options: RunOptions = {},
): Promise<Ended> {
  const own: Rights = options.plain ? { kind: 'root' } : rights
  const password = own.kind === 'sudo password' ? `${own.password}\n` : ''
  const input = `${password}${surroundings}echo '${begins}'\n${script}\n`
  const what = script.trim().split('\n')[0] ?? ''
  return exchange(client, { command: `${prefix[own.kind]} ${shell}`, input, what }, options)
}

/** Whether sudo takes the password. It gets nothing else to read: it would try each further line as one more password. */
export function tryPassword(client: Client, password: string): Promise<Ended> {
  const command = `${prefix['sudo password']} sh -c 'echo "${begins}"; id -u'`
  return exchange(client, { command, input: `${password}\n`, what: 'sudo' })
}

interface Exchange {
  readonly command: string
  readonly input: string
  /** What people know it by. */
  readonly what: string
}

async function exchange(
  client: Client,
  { command, input, what }: Exchange,
  { onLine, patienceMs = 60_000 }: RunOptions = {},
): Promise<Ended> {
  const channel = await open(client, command)
  const ended = collect(channel, onLine)
  channel.end(input)
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      reject(new HostError('not_answering', `a command did not end within ${patienceMs / 1000} s: ${what}`))
      channel.close()
    }, patienceMs)
  })
  return Promise.race([ended, late]).finally(() => clearTimeout(timer))
}

const open = (client: Client, command: string): Promise<ClientChannel> =>
  new Promise((resolve, reject) => {
    const lost = (cause?: Error) =>
      reject(new HostError('connection_lost', 'the connection to the host ended', { cause }))
    try {
      client.exec(command, (error, channel) => (error ? lost(error) : resolve(channel)))
    } catch (error) {
      lost(error as Error)
    }
  })

function collect(channel: ClientChannel, onLine: ((line: string) => void) | undefined): Promise<Ended> {
  const said = { out: '', err: '' }
  const read = (stream: NodeJS.ReadableStream, name: keyof typeof said) => {
    let rest = ''
    const take = (text: string) => {
      said[name] += text
      if (!onLine) return
      const lines = (rest + text).split('\n')
      rest = lines.pop() ?? ''
      lines.forEach(onLine)
    }
    stream.setEncoding('utf8').on('data', name === 'out' ? afterGreeting(take) : take)
  }
  read(channel, 'out')
  read(channel.stderr, 'err')
  return new Promise((resolve, reject) => {
    let code: number | undefined
    channel.on('exit', (status: number | null) => (code = status ?? 128))
    channel.on('error', () => undefined)
    channel.on('close', () => {
      // Without a word about its end the command was not heard to end: the connection did.
      if (code === undefined) reject(new HostError('connection_lost', 'the connection to the host ended'))
      else resolve({ code, ...said })
    })
  })
}

/** Only what comes after the line that says where our output begins, however it is cut into pieces. */
function afterGreeting(take: (text: string) => void): (text: string) => void {
  let greeting: string | undefined = ''
  return (text) => {
    if (greeting === undefined) return take(text)
    greeting += text
    const [, ours] = greeting.split(`${begins}\n`, 2)
    if (ours === undefined) return
    greeting = undefined
    take(ours)
  }
}
