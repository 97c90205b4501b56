import type { Duplex, Readable } from 'node:stream'
import { message } from '../../contract/messages/hosts.ts'
import { HostError } from '../../client/host-error.ts'
import type { File } from './upload.ts'

/** A remote command's stdin and stdout. It emits `exit` with the exit code. */
type Channel = Duplex & { readonly stderr: Readable; close(): void }

/** An SSH login, through ssh2 or the `ssh` program, or this machine's shell. */
export interface Link {
  readonly exec: (command: string, opened: (error: Error | undefined, channel: Channel) => void) => void
  /** Uploads a file as the login user and reports the bytes sent. Throws HostError. */
  readonly upload: (file: File, progress: (done: number) => void) => Promise<void>
  readonly close: () => void
}

/** The exit code and output of a command. */
export interface CommandResult {
  readonly code: number
  readonly out: string
  readonly err: string
}

export interface RunOptions {
  /** Runs the script as the login user instead of root. */
  readonly asUser?: boolean
  /** Receives each line of stdout and stderr as it is written. */
  readonly onLine?: (line: string) => void
  /** The time limit in milliseconds. Default: one minute. */
  readonly timeoutMs?: number
}

/** How commands get root privileges. */
export type Rights =
  { readonly kind: 'root' | 'sudo' } | { readonly kind: 'sudo password'; readonly password: string }

/** An open SSH connection to a host, or this machine, with root access. */
export interface Host extends Omit<Link, 'exec'> {
  /** The address as the user gave it, such as `lab@10.0.0.5`. For this machine, its host name. */
  readonly target: string
  /** Whether the host is this machine, whose commands run without SSH. */
  readonly isLocal?: true
  readonly user: string
  readonly rights: Rights['kind']
  /** The host's own address in the network in which it was reached. */
  readonly address: string
  /** Runs a POSIX shell script, whatever the user's shell is. Throws HostError only on a timeout or a lost connection. */
  readonly run: (script: string, options?: RunOptions) => Promise<CommandResult>
  /** The host's ProxyJump setting. */
  readonly jump?: string | undefined
}

/** Reads the whole script first, so that no command in it can eat the rest from stdin. */
const shell = `sh -c 'script=$(cat); exec </dev/null; eval "$script"'`
const prefix: Record<Rights['kind'], string> = {
  root: 'env LC_ALL=C',
  sudo: 'env LC_ALL=C sudo -n --',
  // -k: the password is asked for each time, so that its line never becomes part of the script.
  'sudo password': 'env LC_ALL=C sudo -k -S -p "" --',
}
/** Adds the sbin directories to PATH, and selects the C locale so that output can be parsed. */
const environment = 'PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin LC_ALL=C; export PATH LC_ALL\n'
/** Marks the start of our output. Anything before it comes from the user's shell startup files. */
const begins = 'submarine: begins'

export async function runOn(
  link: Link,
  rights: Rights,
  script: string,
  options: RunOptions = {},
): Promise<CommandResult> {
  const own: Rights = options.asUser ? { kind: 'root' } : rights
  const password = own.kind === 'sudo password' ? `${own.password}\n` : ''
  const input = `${password}${environment}echo '${begins}'\n${script}\n`
  const what = script.trim().split('\n')[0] ?? ''
  return exchange(link, { command: `${prefix[own.kind]} ${shell}`, input, what }, options)
}

/** Tests a sudo password. Nothing else is sent, because sudo would try each further line as another password. */
export function tryPassword(link: Link, password: string): Promise<CommandResult> {
  const command = `${prefix['sudo password']} sh -c 'echo "${begins}"; id -u'`
  return exchange(link, { command, input: `${password}\n`, what: 'sudo' })
}

interface Exchange {
  readonly command: string
  readonly input: string
  /** Names the command in error messages. */
  readonly what: string
}

async function exchange(
  link: Link,
  { command, input, what }: Exchange,
  { onLine, timeoutMs = 60_000 }: RunOptions = {},
): Promise<CommandResult> {
  const channel = await open(link, command)
  const ended = collect(channel, onLine)
  channel.end(input)
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      reject(
        new HostError(
          'not_answering',
          message('ssh.commandTimeout', { seconds: timeoutMs / 1000, command: what }),
        ),
      )
      channel.close()
    }, timeoutMs)
  })
  return Promise.race([ended, late]).finally(() => clearTimeout(timer))
}

const open = (link: Link, command: string): Promise<Channel> =>
  new Promise((resolve, reject) => {
    const lost = (cause?: Error) => reject(new HostError('connection_lost', message('ssh.lost'), { cause }))
    try {
      link.exec(command, (error, channel) => (error ? lost(error) : resolve(channel)))
    } catch (error) {
      lost(error as Error)
    }
  })

function collect(channel: Channel, onLine: ((line: string) => void) | undefined): Promise<CommandResult> {
  const output = { out: '', err: '' }
  const read = (stream: NodeJS.ReadableStream, name: keyof typeof output) => {
    let rest = ''
    const take = (text: string) => {
      output[name] += text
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
      // No exit status means that the connection was lost.
      if (code === undefined) reject(new HostError('connection_lost', message('ssh.lost')))
      else resolve({ code, ...output })
    })
  })
}

/** Passes on only the text after the start marker, however the output is split into chunks. */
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
