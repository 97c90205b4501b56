import { styleText } from 'node:util'
import { harmless } from './output/harmless.ts'

/** Where a verb reads and writes. Data goes to stdout, messages to stderr, so that pipes carry data alone. */
export interface Terminal {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly cwd: string
  readonly stdin: NodeJS.ReadStream
  /** A person can be asked: stdin and stderr are terminals. */
  readonly interactive: boolean
  readonly out: (text: string) => void
  readonly err: (text: string) => void
  /** The terminal behind `err`, unfiltered. Only for line editing, which moves the cursor. */
  readonly screen?: NodeJS.WriteStream
  readonly paint: (style: Style, text: string) => string
}

export type Style = 'green' | 'red' | 'yellow' | 'cyan' | 'dim' | 'bold'

export function processTerminal(): Terminal {
  const { stdout, stderr, stdin, env } = process
  const colour = wantsColour(stdout.isTTY, env)
  return {
    env,
    cwd: process.cwd(),
    stdin,
    interactive: Boolean(stdin.isTTY && stderr.isTTY),
    out: writerTo(stdout),
    err: writerTo(stderr),
    screen: stderr,
    paint: (style, text) => (colour ? styleText(style, text, { validateStream: false }) : text),
  }
}

/** Files and pipes get what there is, to the byte; a terminal, which obeys what it is told, nothing that rules it. */
export const writerTo =
  (stream: Pick<NodeJS.WriteStream, 'isTTY' | 'write'>) =>
  (text: string): void =>
    void stream.write(stream.isTTY ? harmless(text) : text)

/** https://no-color.org: any non-empty value switches colour off. */
export const wantsColour = (isTerminal: boolean | undefined, env: Terminal['env']): boolean =>
  Boolean(isTerminal) && !env.NO_COLOR && env.TERM !== 'dumb'
