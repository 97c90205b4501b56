import { type DestinationStream, type Logger, pino } from 'pino'
import { readable } from './log-lines.ts'

const secrets = [
  'authorization',
  'cookie',
  '["set-cookie"]',
  'token',
  'password',
  'secret',
  'headers.authorization',
  'headers.cookie',
  'headers["set-cookie"]',
  'req.headers.authorization',
  'req.headers.cookie',
  'res.headers["set-cookie"]',
]

/** Redacts tokens and URL passwords anywhere in a line, including in error messages. */
const hideCredentials = (line: string): string =>
  line.replaceAll(/sdc_[\w-]+/g, 'sdc_[secret]').replaceAll(/:\/\/[^\s/"@]+@/g, '://[secret]@')

/** Removes the values from a URL's query string, because they can contain passwords or login codes. */
function withoutValues(url: unknown): unknown {
  if (typeof url !== 'string' || !url.includes('?')) return url
  const [path = '', query = ''] = url.split(/\?(.*)/s, 2)
  const names = query.split('&').map((part) => part.split('=', 1)[0])
  return `${path}?${names.join('&')}`
}

/**
 * Creates the agent's logger, which redacts credentials. It writes JSON lines (docs/reference/metrics.md), or readable lines
 * on a terminal. `keep` receives every line.
 */
export function createLog(
  level: string,
  destination?: DestinationStream,
  keep?: (line: string) => void,
): Logger {
  const options = {
    level,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
    redact: { paths: secrets, censor: '[secret]' },
    serializers: { url: withoutValues },
    hooks: {
      streamWrite: (line: string) => {
        const written = hideCredentials(line)
        keep?.(written)
        return written
      },
    },
  }
  if (destination) return pino(options, destination)
  // The log may be a file on the disk that a task has just filled. Lines wait in memory, up to a limit.
  if (!process.stdout.isTTY)
    return pino(
      options,
      pino.destination({ maxLength: 1024 ** 2 }).on('error', () => undefined),
    )
  const colours = !process.env['NO_COLOR']
  return pino(options, { write: (line: string) => void process.stdout.write(readable(line, colours)) })
}
