import { styleText } from 'node:util'
import { LiveArea } from './output/live-area.ts'
import { sanitize } from './output/sanitize.ts'

/** A command's input and output. Data goes to stdout and messages go to stderr, so that pipes carry only data. */
export interface Terminal {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly cwd: string
  readonly stdin: NodeJS.ReadStream
  /** Whether prompts are possible: stdin and stderr are both terminals. */
  readonly interactive: boolean
  readonly out: (text: string) => void
  readonly err: (text: string) => void
  /** The terminal behind `err`, unfiltered. Only for line editing, which moves the cursor. */
  readonly screen?: NodeJS.WriteStream
  /** Replaces the rows that are redrawn in place below all other output. Absent if stderr is not a terminal. */
  readonly live?: ((rows: readonly string[]) => void) | undefined
  readonly paint: (style: Style, text: string) => string
}

export type Style = 'green' | 'red' | 'yellow' | 'cyan' | 'dim' | 'bold'

export function processTerminal(): Terminal {
  const { stdout, stderr, env } = process
  const colour = wantsColour(stdout.isTTY, env)
  const area = new LiveArea(stderr)
  return {
    env,
    cwd: process.cwd(),
    // Node creates the stream on first use, and most commands never read it.
    get stdin() {
      return process.stdin
    },
    interactive: Boolean(stderr.isTTY && process.stdin.isTTY),
    out: area.above(writerTo(stdout)),
    err: area.above(writerTo(stderr)),
    live: stderr.isTTY && env.TERM !== 'dumb' ? area.show : undefined,
    screen: stderr,
    paint: (style, text) => (colour ? styleText(style, text, { validateStream: false }) : text),
  }
}

/** Returns a writer that removes control characters for a terminal, and leaves output to files and pipes unchanged. */
export const writerTo =
  (stream: Pick<NodeJS.WriteStream, 'isTTY' | 'write'>) =>
  (text: string): void =>
    void stream.write(stream.isTTY ? sanitize(text) : text)

/** https://no-color.org: any non-empty value switches colour off. */
export const wantsColour = (isTerminal: boolean | undefined, env: Terminal['env']): boolean =>
  Boolean(isTerminal) && !env.NO_COLOR && env.TERM !== 'dumb'
