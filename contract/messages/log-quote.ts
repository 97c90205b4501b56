// A reason can quote a task's log at any depth, for example inside the reason of a pipeline.
import type { Message, MessageArg } from './catalog.ts'

const quoteKey = 'server.last_line'

const isMessage = (arg: MessageArg | undefined): arg is Message =>
  typeof arg === 'object' && !!arg && 'key' in arg

function quoteIn(text: MessageArg | undefined): Message['args'] {
  if (!isMessage(text)) return undefined
  return text.key === quoteKey
    ? text.args
    : Object.values(text.args ?? {})
        .map(quoteIn)
        .find(Boolean)
}

/** Returns the log line that a message quotes, if any. Lists show it instead of the whole reason. */
export function logQuote(text: Message | undefined): string | undefined {
  const line = quoteIn(text)?.['line']
  return line && typeof line === 'string' ? line : undefined
}

/** Whether a message has advice for the cause of its failure. */
export const hasHint = (text: Message | undefined): boolean => !!quoteIn(text)?.['hint']

/** Returns a message without the log lines that it quotes, and without the hints that were derived from them. */
export function withoutLogQuote(text: Message): Message {
  const { key, args } = text
  if (!args) return text
  if (key === quoteKey)
    return isMessage(args['cause']) ? withoutLogQuote(args['cause']) : { key: 'end.unknown' }
  const strip = (arg: MessageArg): MessageArg =>
    isMessage(arg) ? withoutLogQuote(arg) : Array.isArray(arg) ? arg.map(strip) : arg
  return {
    key,
    args: Object.fromEntries(Object.entries(args).map(([name, arg]) => [name, arg && strip(arg)])),
  }
}
