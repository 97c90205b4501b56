import type { AgentLogLine } from '../../contract/index.ts'

/** Parses a JSON log line into its message, context fields and stack trace. */
export function lineParts(line: string): AgentLogLine {
  const { time, level, msg, agent: _agent, err, ...fields } = JSON.parse(line) as Record<string, unknown>
  const failure = err as { message?: string; stack?: string } | undefined
  const text = typeof msg === 'string' ? msg : ''
  const why = failure?.message === undefined || failure.message === text ? '' : `: ${failure.message}`
  const about = Object.entries(fields).map(([name, value]) => `${name}=${valueText(value)}`)
  return {
    time: String(time),
    level: level as AgentLogLine['level'],
    message: text + why,
    about: about.join(' '),
    ...(failure?.stack ? { stack: failure.stack } : {}),
  }
}

/** Formats a JSON log line for a terminal. */
export function readable(line: string, colours: boolean): string {
  const { time, level, message, about, stack } = lineParts(line)
  const bad = level === 'error' || level === 'fatal'
  const trace = bad && stack ? `${stack.replace(/^/gm, '    ')}\n` : ''
  const text = `${level.toUpperCase().padEnd(5)} ${message}`
  const paint = (code: number, what: string) => (colours ? `\u001b[${code}m${what}\u001b[0m` : what)
  const shown = bad ? paint(31, text) : level === 'warn' ? paint(33, text) : text
  return `${paint(2, time.slice(11, 23))} ${shown}${paint(2, about && ` ${about}`)}\n${trace}`
}

function valueText(value: unknown): string {
  return typeof value === 'string' && /^[\w.:/@-]+$/.test(value) ? value : JSON.stringify(value)
}
