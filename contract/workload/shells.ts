import { z } from 'zod'
import { Reason } from '../api/reason.ts'
import { line } from '../grammar/text.ts'

/** The size of a terminal, in characters. */
export const WindowSize = z
  .strictObject({ columns: z.int().min(1).max(1000), rows: z.int().min(1).max(1000) })
  .meta({ id: 'WindowSize' })
export type WindowSize = z.infer<typeof WindowSize>

export const ShellRequest = z
  .strictObject({
    command: z
      .array(
        z
          .string()
          .max(131_072, { abort: true })
          .regex(/^[^\0]*$/, 'must not contain NUL characters'),
      )
      .max(1000)
      .default([])
      .describe('Program and arguments. Default: a shell (bash, if the image has it).'),
    window: WindowSize.nullable()
      .default(null)
      .describe('Terminal size. Null means no terminal, with separate stdout and stderr.'),
    term: line(100).default('xterm-256color').describe('Terminal type ($TERM).'),
    program: z
      .enum(['main', 'tar'])
      .optional()
      .describe(
        'main: run the command of an interactive experiment, which ends with it; if it already runs on a terminal, take that over. tar: run the node’s tar, with `command` as its arguments.',
      ),
    resumes: z
      .strictObject({
        shell: line(64).describe('ID of the shell with which this client first attached.'),
        since: z.int().min(0).describe('The `at` of the last output received, or 0.'),
      })
      .optional()
      .describe('For main on a terminal: continue after a lost shell, unless another client has taken over.'),
  })
  .meta({ id: 'ShellRequest' })
export type ShellRequest = z.infer<typeof ShellRequest>

export const Shell = z
  .object({ id: z.string(), task: z.string(), attempt: z.int(), node: z.string() })
  .meta({ id: 'Shell' })
export type Shell = z.infer<typeof Shell>

/** Base64 data. Terminal input and output may be binary, or end in the middle of a character. */
const Bytes = z.base64().max(1_400_000)

export const ShellInput = z
  .strictObject({
    sequence: z.int().min(1).describe('Sequence number, starting at 1. Duplicates are ignored.'),
    data: Bytes.optional(),
    window: WindowSize.optional().describe('New terminal size.'),
    end: z.boolean().default(false).describe('Close stdin after this input.'),
  })
  .meta({ id: 'ShellInput' })
export type ShellInput = z.infer<typeof ShellInput>

export const ShellOutput = z
  .discriminatedUnion('kind', [
    z.object({
      kind: z.literal('output'),
      stream: z.enum(['stdout', 'stderr']),
      data: Bytes,
      at: z.int().optional().describe('For main on a terminal: the node’s time, in ms since 1970.'),
    }),
    z.object({
      kind: z.literal('end'),
      exit_code: z.int().nullable(),
      reason: Reason.nullable().describe(
        'Reason why the shell was closed. Null if the command exited by itself.',
      ),
    }),
  ])
  .meta({ id: 'ShellOutput' })
export type ShellOutput = z.infer<typeof ShellOutput>

/** An interactive experiment is stopped when its client has sent no keep-alive request for this long, in seconds. */
export const keepAliveGraceSeconds = 60
/** The same once its command runs on a terminal, to which the user can attach again. */
export const detachedGraceSeconds = 3600

export const takenOver: Reason = { code: 'taken_over', message: 'Another terminal has attached.' }
