// Finds the error that ended a program in the last lines of its log. A hook in Python would miss shells, loaders and
// other languages, and would change the user's program.
import { stripVTControlCharacters } from 'node:util'
import type { LogRecord } from '../../../store/store.ts'

export interface Line {
  /** The text without colours and without a launcher's prefix. */
  readonly text: string
  /** The stream and the prefix, which tell apart processes that write at the same time. */
  readonly source: string
  /** In milliseconds since 1970. */
  readonly at: number
}

/** An error with the lines of its message. */
interface Candidate {
  readonly first: Line
  readonly rest: Line[]
  readonly isException: boolean
  /** The error does not end a program, or only reports that another process failed. */
  readonly isSecondary: boolean
}

/** PyTorch's `[rank1]: `, `torchrun --tee`, `mpirun --tag-output`, Ray, vLLM, and the margin of an exception group. */
const prefix = /^(?:\[(?:rank|default)\d+\]: ?|\[\d+,\d+\]<std\w+>: ?|\(\w+ pid=[^)]*\) | +\| )*/
const frame = /^(?:[\s>]+File ".*", line \d|╰─|\S+ ?Traceback \(most)/
const exception = /^(?:Exception in thread "main" )?[\w.]*(?:Error|Exception)(?: \[\w+\])?:(?: |$)/
/** After a stack frame, any class name is an exception, such as `StopIteration` or `queue.Empty`. */
const className = /^(?:(?:[\w<>]+\.)+\w+|[A-Z][A-Z\d]*[a-z]\w*)(?:: |:?$)/
/** Errors of shells, loaders, argparse, C++ and Hydra, and torchrun's report of a signal other than its own SIGTERM. */
const toolErrors = [
  /^\S+: (?:line )?\d+: .*(?:not found|No such file|can't cd|denied|syntax error|unbound variable|Killed|fault)/i,
  /^\S+: (?:error: |error while loading shared|can't open file|No module named|.*bad interpreter)/,
  /^(?:\S*env: .*No such file|\[FATAL tini|\s+what\(\): |Fatal Python error: )/,
  /^(?:Could not override '|Error locating target '|Error in call to target '|Cannot find primary config)/,
  /^[a-z]+: .*: (?:No such file or directory|Permission denied|No space left on device)$/,
  /^\s+traceback : Signal (?!15)/,
]
const secondary = [
  /ChildFailedError|CalledProcessError|ProcessExitedException|SignalException|^KeyboardInterrupt|Signal 6 /,
  /Connection (?:closed|reset) by peer|remote process exited|^BrokenPipeError/,
  /DataLoader worker .*(?:exited unexpectedly|Terminated)|Engine core initialization failed/,
]
/** The line of container/hooks/submarine_imports.py. */
export const missingModulesLine = /^submarine: Missing modules: (.*)/
/** Lines that do not show that a program continued: tracebacks, warnings, and the last words of launchers and trackers. */
const noise = [
  missingModulesLine,
  /^\s|^\P{L}*$|^[╭│╰]|Traceback \(most|^(?:During handling|The above exception|Exception ignored)/u,
  /Warning\b|\bWARN|^\[?[WE]\d{3,4} |^(?:wandb: |COMET |🏃|🧪|make(?:\[\d+\])?: |frame #)|\d%\|/u,
  /^(?:Primary job |a non-zero exit code|\w+run detected that|(?:thus causing )?the job to be terminated)/,
  /^Set the environment variable HYDRA|^Failures:|^Root Cause|^\S+ FAILED$|NCCL INFO|\[launch\.py:/,
]
/** The start of a new log entry, which ends a message. */
const logEntry = /^\[?(?:\d{4}-\d\d|\d\d:\d\d|(?:DEBUG|INFO|ERROR|CRITICAL)\b)/
const errorLine =
  /^(?:[Ee]rror|[Ff]atal|panic)\b(?! rate)|\b(?:ERROR|FATAL|CRITICAL)\b|CUDA error|Permission denied/

/** Lines within this time may be one write, and stdout and stderr may be in the wrong order. */
const burstMs = 1000
/** A program that is quiet for this long after an error has survived it. Launchers wait 30 s for their workers. */
const quietMs = 120_000
/** A tracker can upload for minutes after an exception. */
const shutdownMs = 600_000
const mostMessageLines = 20

const matches = (patterns: readonly RegExp[], text: string) => patterns.some((one) => one.test(text))

/** Returns the lines that the program wrote, without our notes. */
export function linesOf(records: readonly LogRecord[]): Line[] {
  return records.flatMap(({ l, n, s, t }) => {
    const whole = stripVTControlCharacters(l.slice(0, 1000))
    const head = prefix.exec(whole)?.[0] ?? ''
    return n && !l.startsWith('[submarine] ')
      ? { text: whole.slice(head.length), source: s + head.trim(), at: Date.parse(t) }
      : []
  })
}

/** Returns the error that ended a program, as one line, or undefined if the log shows none. `endedAt` is in ms. */
export function finalError(
  lines: readonly Line[],
  exitCode: number | null,
  endedAt: number,
): string | undefined {
  const { candidates, others } = parse(lines)
  const ordinary = lines.filter((line) => others.has(line) && !matches(noise, line.text))
  const wasSurvived = ({ first, rest, isException }: Candidate, hasLauncher: boolean) => {
    const after = lines.slice(lines.indexOf(first))
    if (after.some(({ at }, index) => (after[index + 1]?.at ?? endedAt) - at > quietMs)) return true
    if (endedAt - first.at > shutdownMs) return true
    const later = ordinary.filter((line) => after.includes(line))
    // An uncaught exception gives code 1. With another code, the exception must be the very last output.
    if (isException && exitCode !== 1 && !hasLauncher) return later.length > 0 || rest.length > 5
    const certain = later.filter(({ source, at }) => source[0] === first.source[0] || at - first.at > burstMs)
    return certain.length > (hasLauncher ? 40 : isException ? 8 : 2)
  }
  const last = candidates.at(-1)
  if (last && !wasSurvived(last, false)) {
    const primary = candidates.findLast(({ isSecondary }) => !isSecondary)
    const { first, rest } = primary && !wasSurvived(primary, true) ? primary : last
    return oneLine([first, ...rest].map(({ text }) => text).join(' ')).replace(/^traceback : |:$/g, '')
  }
  const line = ordinary.slice(-2).findLast(({ text, at }) => errorLine.test(text) && endedAt - at < quietMs)
  return line && oneLine(line.text)
}

/** Returns the files of the user's code that tracebacks name, relative to /code. */
export const tracedFiles = (lines: readonly Line[]): string[] =>
  lines.flatMap(({ text }) => /File "(?:\/code\/|\.\/)?([^/"][^"]{0,1000})", line \d/.exec(text)?.[1] ?? [])

/** Whether the traceback of `error` ends at a `raise` or an `assert` in the user's own code. */
export function isRaisedByOwnCode(lines: readonly Line[], error: string): boolean {
  const end = lines.findLast(({ text }) => className.test(text) && error.startsWith(oneLine(text)))
  if (!end) return false
  const before = lines.slice(0, lines.indexOf(end)).filter(({ source }) => source === end.source)
  const at = before.findLastIndex(({ text }) => frame.test(text))
  const file = /File "(.*)", line/.exec(before[at]?.text ?? '')?.[1] ?? '/'
  const isOwn = /^(?:\/code\/|[^/])/.test(file) && !file.includes('site-packages')
  return isOwn && /^\s+(?:raise|assert) /.test(before[at + 1]?.text ?? '')
}

/** Lines that name a cause, best first: an exception, any error, a denied operation, any text. */
const likelyCauses = [exception, /\b(error|fatal|panic)\b/i, /permission denied/i, /\p{L}/u]

/** Returns the most telling of the last lines. Use it for a program that failed before it began its real work. */
export function likelyError(lines: readonly Line[]): string | undefined {
  const last = lines.slice(-15).map(({ text }) => oneLine(text))
  return likelyCauses.map((cause) => last.findLast((text) => cause.test(text))).find(Boolean)
}

const oneLine = (text: string) => text.replace(/[\p{C}\s]+/gu, ' ').trim()

/** The state of one source of lines. */
interface Writer {
  isInTraceback?: boolean
  heading?: string | undefined
  open?: Candidate | undefined
}

/** Splits the lines into errors and other output. */
function parse(lines: readonly Line[]): { candidates: Candidate[]; others: Set<Line> } {
  const candidates = [] as Candidate[]
  const others = new Set<Line>()
  const writers = new Map<string, Writer>()
  for (const line of lines) {
    const { text, source } = line
    const writer = writers.get(source) ?? {}
    writers.set(source, writer)
    const isException = exception.test(text) || (!!writer.isInTraceback && className.test(text))
    if (isException || matches(toolErrors, text)) {
      const isSecondary = !!writer.heading || matches(secondary, text)
      const open = { first: line, rest: [], isException, isSecondary }
      if (writer.heading !== 'ignored') candidates.push(open)
      writers.set(source, { open })
    } else if (writer.open && continues(writer.open, line)) writer.open.rest.push(line)
    else {
      writer.open = undefined
      writer.heading ??= /^Exception (ignored|in thread)/.exec(text)?.[1]
      writer.isInTraceback = frame.test(text) || (!!writer.isInTraceback && !/^\S/.test(text))
      others.add(line)
    }
  }
  return { candidates, others }
}

function continues({ first, rest, isException }: Candidate, { text, at }: Line): boolean {
  if (at - first.at > burstMs || rest.length >= mostMessageLines) return false
  const isAnnounced = (rest.at(-1) ?? first).text.trimEnd().endsWith(':')
  if (!text.trim()) return isAnnounced
  if (frame.test(text) || /^\s+at /.test(text) || logEntry.test(text)) return false
  return (isException || isAnnounced) && !matches(noise, text.trim())
}
