import { z } from 'zod'
import { limits } from '../api/limits.ts'
import { Reason } from '../api/reason.ts'
import { AptPackages } from '../cluster/image-build.ts'
import { line, Name, Time } from '../grammar/text.ts'
import { runStates } from '../workload/states.ts'
import { AsOf, AsOfDate } from './as-of.ts'

/** Everyone who can see a run can read its kernel. */
export const withoutPassword = (most: number) =>
  line(most)
    .min(1, 'expected at least one character')
    .refine(
      (text) => !/https?:\/\/[^/\s]*@/i.test(text),
      'must not contain a user name or password; put them in a netrc file in the secret "index-credentials"',
    )

const CondaWord = withoutPassword(500).regex(/^[^-\s]/, 'must not start with "-" or a space')
const Requirements = z.array(withoutPassword(16_384))

/** Packages to install on top of an image. The fields are those that `conda env export` prints, plus `pip`. */
export const Kernel = z
  .strictObject({
    name: Name.optional().describe('Without any packages: a conda environment that the image already has.'),
    channels: z.array(CondaWord).max(16).optional().describe('Conda channels. Default: conda-forge.'),
    dependencies: z
      .array(z.union([CondaWord, z.strictObject({ pip: Requirements })], 'expected a package or {pip: […]}'))
      .optional()
      .describe("Conda packages. They replace the image's Python packages."),
    pip: Requirements.optional().describe(
      "Lines of a requirements file. Without conda packages, they are added to the image's Python packages.",
    ),
    constraints: Requirements.optional().describe("Lines of pip's constraints file."),
    python: z
      .string('expected a version in quotes, such as "3.10"')
      .regex(/^3\.([6-9]|[1-9]\d)(\.\d{1,2})?t?$/, 'expected a Python version from 3.6 on, such as "3.10"')
      .optional()
      .describe('The Python version, such as "3.10". It replaces the version that the code asks for.'),
    asOf: AsOfDate.optional().describe(
      'Use only packages that were published by this date (UTC) or RFC 3339 time.',
    ),
    variables: z
      .record(
        line(256).regex(/^(?!SUBMARINE_(?!NO_HOOKS$))[A-Za-z_]\w*$/),
        z.union([line(4096), z.number(), z.boolean()]),
      )
      .refine((all) => JSON.stringify(all).length <= 2048, 'expected at most 2 KiB')
      .optional()
      .describe('Default environment variables for tasks.'),
    prefix: line(1024).optional().describe('Accepted from conda files, but not used.'),
  })
  .refine(
    (kernel) => new TextEncoder().encode(JSON.stringify(kernel)).length <= limits.kernelBytes,
    `expected at most ${limits.kernelBytes / 1024} KiB`,
  )
export type Kernel = z.output<typeof Kernel>

const Selectors = z.array(line(100).regex(/^[A-Za-z0-9][\w.-]*$/, 'expected a name such as "dev"')).max(32)

/** The kernel of a run. Unless it has a `name` or lists packages itself, the files in the run's code define it. */
export const RunKernel = Kernel.safeExtend({
  file: z
    .union([line(1024).min(1), z.literal(false)], 'expected a path in the code, or false')
    .optional()
    .describe(
      'The file in the code that defines the packages, or false to read none. Default: it is found by its name, such as uv.lock or requirements.txt.',
    ),
  asOf: AsOf.optional().describe(
    `${Kernel.shape.asOf.description} "commit" is the time of the code's git commit.`,
  ),
  apt: AptPackages.optional(),
  extras: Selectors.optional().describe("The project's optional dependencies to install."),
  groups: Selectors.optional().describe('Dependency groups to install, besides the default ones.'),
  with: z
    .array(withoutPassword(500).regex(/^[^-\s]/, 'expected a package such as "wandb" or "numpy<2"'))
    .max(64)
    .optional()
    .describe('Pip packages to install in addition.'),
})
export type RunKernel = z.output<typeof RunKernel>

/** Returns what a kernel installs. Kernels with equal results are interchangeable. */
export function packagesOf({ channels = [], dependencies = [], pip = [], constraints = [] }: Kernel) {
  const named = channels.filter((channel) => channel !== 'nodefaults')
  return {
    channels: named.length ? named : ['conda-forge'],
    conda: dependencies.filter((one) => typeof one === 'string'),
    pip: [...dependencies.flatMap((one) => (typeof one === 'string' ? [] : one.pip)), ...pip],
    constraints,
  }
}

/** Returns the number of conda and pip packages that a kernel asks for. */
export function countPackages(kernel: Kernel = {}): number {
  const { conda, pip } = packagesOf(kernel)
  return conda.length + pip.filter((one) => !one.startsWith('--')).length
}

/** Whether a kernel has packages or a Python version to install. */
export const needsBuild = (kernel: Kernel = {}): boolean => countPackages(kernel) > 0 || !!kernel.python

/** Returns a sentence about the Python version and the date that a kernel asks for, if it has either. */
export function versionNotes({ python, asOf }: Kernel = {}): string[] {
  const date = asOf === 'commit' ? "the code's commit" : asOf
  const parts = [python && `Python ${python}`, date && `the packages as of ${date}`].filter(Boolean)
  return parts.length ? [`Using ${parts.join(' and ')}.`] : []
}

/** A kernel that a task gets. */
export const KernelUse = z.strictObject({
  name: z.string(),
  build: z.string().optional().describe('ID of the build. Absent for packages that are part of the image.'),
  inactive: z.literal(true).optional().describe('It is mounted, but not added to PATH.'),
  files: z.array(z.string()).optional().describe('The files in the code that define it.'),
  notes: z
    .array(z.string())
    .optional()
    .describe('Sentences about the parts of the project that it leaves out.'),
})
export type KernelUse = z.output<typeof KernelUse>

/** A kernel is built and mounted at this path, because installed programs contain it. */
export const kernelPath = (name: string): string => `/opt/submarine/kernels/${name}`
/** The file at the top of a kernel that lists its exact packages. It is a valid kernel definition. */
export const lockFile = 'kernel.lock.yml'
/** Every container has the node's scripts and programs in this directory. */
export const toolsPath = '/run/submarine/tools'

export const KernelBuild = z
  .object({
    id: z.string().describe("Works like an experiment's ID for logs, files, stopping and deleting."),
    name: z.string(),
    owner: z.string(),
    environment: z
      .string()
      .nullable()
      .describe("OWNER/NAME, or null for the packages of the owner's own runs."),
    image: z.string().nullable(),
    arch: z.string(),
    state: z.enum(runStates),
    reason: Reason.nullable(),
    bytes: z.int(),
    used_at: Time,
  })
  .meta({ id: 'KernelBuild' })
export type KernelBuild = z.output<typeof KernelBuild>
