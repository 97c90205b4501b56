import { z } from 'zod'
import { limits } from '../api/limits.ts'
import { Reason } from '../api/reason.ts'
import { isWithin, parseMount } from '../cluster/policy.ts'
import { ArtifactPath, line, Name } from '../grammar/text.ts'
import type { Invalid } from '../messages/validation.ts'
import { parsedBy, seconds } from './scheduling-input.ts'

/** How often a running task's outputs are synced to a second node, unless its spec says otherwise. */
export const defaultSyncSeconds = 600

/** In place of a task's name in a path, this gives one directory per task. */
export const everyTask = '*'

/** The outputs of an earlier experiment, or a part of them, and where a task sees them. */
const Input = z.strictObject({
  experiment: Name.describe('A name is replaced by the ID at submission.'),
  path: ArtifactPath.optional().describe(
    'The files of several tasks appear together. Start with a task name such as worker-1 to get only its files, or with * to get one directory per task or trial.',
  ),
  target: z.string(),
  named: Name.optional().describe('The name that was given, until the awaited experiment has ended.'),
  digest: z
    .string()
    .optional()
    .describe(
      'Identifies the files of a failed or stopped job at submission, because a retry can replace them.',
    ),
})
export type Input = z.infer<typeof Input>

/** A field of a model or dataset that was made from outputs. */
export const OutputWarnings = z
  .array(Reason)
  .optional()
  .describe(
    'Tasks that had not succeeded, files that several ranks wrote, and symlinks whose targets are not included.',
  )

const expected = 'expected EXPERIMENT[/PATH]:TARGET, such as my-run/checkpoints:/model'

function readInput(given: {
  experiment: string
  path?: string | undefined
  target: string
}): Input | Invalid {
  const mount = parseMount(`/input:${given.target}`)
  if ('error' in mount || !mount.read_only)
    return { error: 'error' in mount ? mount.error : 'inputs are read-only' }
  const path = given.path?.replace(/^(\.\/)+|(?<!\/)\/+$/g, '')
  const read = Input.safeParse({ experiment: given.experiment, ...(path && { path }), target: mount.target })
  return read.success ? read.data : { error: expected }
}

/** Parses `EXPERIMENT[/PATH]:TARGET`. A relative target is below /code. */
export function parseInput(text: string): Input | Invalid {
  const [, experiment, path, target] =
    /^([^/:]+)(?:\/(.*))?:([^:]+)$/.exec(text.replace(/^([^:]*:.+):ro$/, '$1')) ?? []
  return experiment && target ? readInput({ experiment, path, target }) : { error: expected }
}

export const formatInput = ({ experiment, path, target }: Input): string =>
  `${experiment}${path ? `/${path}` : ''}:${target}`

const InputText = parsedBy(
  z.union(
    [line(4096), z.strictObject({ experiment: line(200), path: line(4096).optional(), target: line(1024) })],
    { error: expected },
  ),
  (input) => (typeof input === 'string' ? parseInput(input) : readInput(input)),
)

/** The spec fields about outputs, as users write them. */
export const outputsInput = {
  inputs: z
    .array(InputText)
    .max(limits.inputs, `expected at most ${limits.inputs} inputs`)
    .optional()
    .describe('Outputs of earlier experiments to mount read-only, as EXPERIMENT[/PATH]:TARGET.'),
  resume: Name.optional().describe(
    'A job to continue. The tasks start when it has ended, with a writable copy of its outputs.',
  ),
  sync_interval: seconds(1, 86_400)
    .optional()
    .describe('How often the outputs of a running task are copied to a second node. Default: 10 mins.'),
}

export const outputsFields = {
  inputs: z.array(Input).optional(),
  resume: Name.optional().describe('ID of the job whose outputs it starts with.'),
  sync_interval_seconds: z.int().optional(),
}

/** Returns an error for each input whose target overlaps another input or mount. */
export function faultsOfInputs(inputs: readonly Input[] = [], mounts: readonly { target: string }[] = []) {
  return inputs.flatMap((input, at) => {
    const overlaps = ({ target }: { target: string }) =>
      isWithin(input.target, target) || isWithin(target, input.target)
    const other = [...inputs.slice(0, at), ...mounts].find(overlaps)
    return other
      ? [
          {
            pointer: `/inputs/${at}`,
            message: `the target ${input.target} overlaps ${other.target}; use a separate target`,
          },
        ]
      : []
  })
}
