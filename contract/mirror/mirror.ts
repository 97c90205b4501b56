import { z } from 'zod'
import { line, Sha256, Time } from '../grammar/text.ts'

const Requested = z
  .array(line(200))
  .max(50)
  .describe(
    'The names that the importer asked for, without their dependencies. The cluster does not check them.',
  )

export const MirrorImportInput = z
  .strictObject({
    upload: Sha256.describe('A tree created with /api/v2/trees.'),
    requested: Requested.default([]),
  })
  .meta({ id: 'MirrorImportInput' })
export type MirrorImportInput = z.output<typeof MirrorImportInput>

/** Content that was added to the mirror at once. */
export const MirrorImport = z
  .object({
    id: z.string(),
    owner: z.string(),
    requested: Requested,
    approved_by: z.string().nullable().describe('null: only its owner gets the content.'),
    packages: z.int(),
    repositories: z.int(),
    bytes: z.int(),
    created_at: Time,
  })
  .meta({ id: 'MirrorImport' })
export type MirrorImport = z.output<typeof MirrorImport>

// Other users fetch these on their own computers, so they cannot hold URLs, local paths, options or shell syntax.
const missPatterns = {
  pip: /^[A-Za-z0-9][\w.-]*(\[[\w.,-]+\])?([<>=!~]=?[\w.*+!]+(,[<>=!~]=?[\w.*+!]+)*)?$/,
  conda: /^\w[\w.-]*([<>=!~][\w.*+,|<>=!]+)?$/,
  hub: /^hf:\/\/(datasets\/)?(\w[\w.-]*\/)?\w[\w.-]*(@\w[\w.+-]*)?(\/\w[\w./+=-]*)?$/,
}

/** Installers read such a name as a file in the working directory. */
const archive = /\.(whl|zip|conda|tar|tgz|tbz|txz|tlz|gz|bz2|xz|lz|lzma|zst|txt|ya?ml)(\[|$)/i

const missFields = {
  type: z.enum(['hub', 'pip', 'conda']),
  name: line(300).describe(
    'A requirement such as `einops` or `torch==2.9.0`, or hf://[datasets/]ORG/NAME[@REVISION][/PATH].',
  ),
  python: z
    .string()
    .regex(/^3\.\d{1,2}$/, 'expected a version such as 3.12')
    .optional()
    .describe('The version of Python that needs the package.'),
  arch: z.enum(['x64', 'arm64']).optional(),
  as_of: Time.max(40).optional().describe('Only a file that was published before this time will do.'),
}

export const MirrorMissInput = z
  .strictObject(missFields)
  .refine(({ type, name }) => missPatterns[type].test(name) && (type === 'hub' || !archive.test(name)), {
    path: ['name'],
    message: 'expected a package name with optional versions, or hf://ORG/NAME',
  })
export type MirrorMissInput = z.output<typeof MirrorMissInput>

/** Something that a task, session or build asked the mirror for in vain. */
export const MirrorMiss = z
  .object({
    id: z.string(),
    owner: z.string(),
    ...missFields,
    workload: z.string().nullable().describe('ID of the workload that asked last.'),
    time: Time,
  })
  .meta({ id: 'MirrorMiss' })
export type MirrorMiss = z.output<typeof MirrorMiss>

/** Admins see the imports and misses of all users. Other users see their own, and the approved imports. */
export const Mirror = z
  .object({
    offline: z.boolean().describe('Whether tasks use the mirror. It is one of the environment settings.'),
    imports: z.array(MirrorImport).describe('Newest first.'),
    misses: z.array(MirrorMiss).describe('Newest first.'),
  })
  .meta({ id: 'Mirror' })
export type Mirror = z.output<typeof Mirror>

const quoted = (word: string) => (/^[\w@:/.+=-]+$/.test(word) ? word : `'${word}'`)

/** Returns the command that fetches misses, for a POSIX shell. The fields of `project` must have no quotes. */
export function fillCommand(
  misses: readonly MirrorMissInput[],
  project?: { file: string; python: string | undefined },
): string {
  const words = misses.map(({ type, name }) => (type === 'conda' ? `conda:${name}` : name))
  const python = project?.python ?? misses.find((miss) => miss.python)?.python
  const asOf = misses.find((miss) => miss.as_of)?.as_of?.replace('T23:59:59Z', '')
  return [
    'submarine mirror add',
    ...(project ? ['-f', quoted(project.file)] : []),
    ...[...new Set(words)].map(quoted),
    ...(python ? [`--python ${quoted(python)}`] : []),
    ...(asOf ? [`--as-of ${asOf}`] : []),
    ...(misses.some(({ arch }) => arch === 'arm64') ? ['--arch arm64'] : []),
  ].join(' ')
}
