import { z } from 'zod'
import { Time } from '../grammar/text.ts'

/** The log levels, from least to most severe. */
export const logLevels = ['trace', 'debug', 'info', 'warn', 'error', 'fatal'] as const
export const LogLevel = z.enum(logLevels)
export type LogLevel = z.infer<typeof LogLevel>

export const AgentLogLine = z
  .object({
    time: Time,
    level: LogLevel,
    message: z.string(),
    about: z.string().describe('Context fields as `name=value`. May be empty.'),
    stack: z.string().optional().describe('Stack trace of an error.'),
  })
  .meta({ id: 'AgentLogLine' })
export type AgentLogLine = z.infer<typeof AgentLogLine>

/** The maximum number of log lines that an agent retains in memory. */
export const mostAgentLines = 2000

/** An agent's recent log lines, oldest first. */
export const AgentLog = z
  .object({
    lines: z.array(AgentLogLine),
    next: z.string().describe('Cursor to pass as `after` to get only newer lines.'),
  })
  .meta({ id: 'AgentLog' })
export type AgentLog = z.infer<typeof AgentLog>

export const AgentLogQuery = z.object({
  after: z.string().max(100).optional().describe('The `next` cursor from an earlier response.'),
  level: LogLevel.default('trace').describe('Minimum log level.'),
  tail: z.coerce
    .number()
    .int()
    .min(0)
    .max(mostAgentLines)
    .optional()
    .describe('Return only the last N lines.'),
})
export type AgentLogQuery = z.infer<typeof AgentLogQuery>
