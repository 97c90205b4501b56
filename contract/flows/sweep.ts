// The field `sweep`, which turns a spec or a call of a template into a hyperparameter search.
import { z } from 'zod'
import { limits } from '../api/limits.ts'
import { line } from '../grammar/text.ts'
import { parseJson } from '../grammar/json.ts'
import { isLiteral, Literal, spelled, withoutSpelling } from '../grammar/spelling.ts'
import type { Invalid } from '../messages/validation.ts'
import { parsedBy } from '../workload/scheduling-input.ts'
import { Document } from './document.ts'
import { ParameterName, Scalar, type Written } from './placeholders.ts'

/** These algorithms are Optuna's samplers. They run as a child of the sweep. */
export const optunaAlgorithms = ['tpe', 'cmaes', 'qmc'] as const
export const sweepAlgorithms = ['random', 'grid', ...optunaAlgorithms] as const

const Range = z.strictObject({
  type: z.enum(['uniform', 'loguniform', 'int', 'logint']),
  low: z.number().min(-1e15),
  high: z.number().max(1e15),
})
/** The values of one parameter. Ranges include both ends. */
export const Distribution = z.union([
  Range,
  z.strictObject({ type: z.literal('choice'), values: z.array(Scalar) }),
])
export type Distribution = z.output<typeof Distribution>
/** A distribution whose choices have their spelling. */
export type WrittenDistribution = z.output<typeof Range> | { type: 'choice'; values: Written[] }

/** Returns what identifies a choice in a trial's parameters. 1.0, 3.10 and 007 are text there, to differ from 1, 3.1 and 7. */
export function choiceKey(choice: Written): Scalar {
  if (!isLiteral(choice)) return choice
  return /^[tf]|e-/i.test(choice.$literal) ? withoutSpelling<never>(choice) : choice.$literal
}

const withKeys = (one: WrittenDistribution): Distribution =>
  one.type === 'choice' ? { ...one, values: one.values.map(choiceKey) } : one

const expected =
  'expected uniform:LOW:HIGH, loguniform:LOW:HIGH, int:LOW:HIGH, logint:LOW:HIGH or choice:A,B,C'

/** Parses text such as `loguniform:1e-5:1e-1`. A list is a choice. */
export function parseDistribution(input: string | Written[]): WrittenDistribution | Invalid {
  if (typeof input !== 'string') {
    const isValid =
      input.length > 0 && !input.includes('') && new Set(input.map(choiceKey)).size === input.length
    return isValid ? { type: 'choice', values: input } : { error: 'expected one or more different values' }
  }
  const [type = '', ...parts] = input.split(':')
  if (type === 'choice') {
    const choices = splitChoices(parts.join(':'))
    return choices
      ? parseDistribution(choices.map(readChoice))
      : { error: 'a bracket or a quote is not closed' }
  }
  const [low, high] = parts.map((part) => (part.trim() ? Number(part) : NaN))
  const range = Range.safeParse({ type, low, high }).data
  if (!range || parts.length !== 2) return { error: expected }
  if (range.low >= range.high) return { error: 'LOW must be less than HIGH' }
  if (type.startsWith('log') && range.low <= 0) return { error: `${type} requires a LOW above 0` }
  if (type.endsWith('int') && ![low, high].every(Number.isInteger))
    return { error: `${type} requires whole numbers` }
  return range
}

/** Splits at the commas outside brackets and quotes. Returns undefined if one of those is not closed. */
function splitChoices(text: string): string[] | undefined {
  const choices: string[] = []
  let depth = 0
  let start = 0
  // A quote opens only at the start of a value, so an apostrophe needs no partner.
  for (const { 0: token, index } of text.matchAll(
    /(?<=(?:^|[,:=([{]) {0,8})(?:"(?:[^"\\]|\\.)*"|'[^']*'|["'])|[,()[\]{}]/g,
  )) {
    if (token === '"' || token === "'") return undefined
    if ('([{'.includes(token)) depth++
    else if (')]}'.includes(token)) depth = Math.max(0, depth - 1)
    else if (token === ',' && !depth) {
      choices.push(text.slice(start, index))
      start = index + 1
    }
  }
  return depth ? undefined : [...choices, text.slice(start)]
}

/** The type matters to a notebook, where the text "False" would be true. Text such as 007 is not a number in JSON. */
function readChoice(part: string): Written {
  const text = part.trim()
  if (/^'[^']*'$/.test(text)) return text.slice(1, -1)
  const quoted = parseJson(text)
  if (typeof quoted === 'string') return quoted
  const value = parseJson(text.toLowerCase())
  return typeof value === 'number' || typeof value === 'boolean' ? spelled(value, text) : text
}

/** Returns how many values a distribution has. */
export function sizeOf(one: WrittenDistribution): number {
  if (one.type === 'choice') return one.values.length
  return one.type.endsWith('int') ? one.high - one.low + 1 : Infinity
}

const isTexts = (input: unknown): input is string[] =>
  Array.isArray(input) && input.every((one) => typeof one === 'string')

const Space = z.preprocess(
  (input) =>
    isTexts(input)
      ? Object.fromEntries(input.map((one) => one.split(/=(.*)/s, 2) as [string, string]))
      : input,
  z
    .record(
      ParameterName,
      parsedBy(
        z.union([line(2000), z.array(z.union([line(500), z.number(), z.boolean(), Literal]))], {
          error: expected,
        }),
        parseDistribution,
      ),
      { error: 'expected the parameters to search, such as {lr: "loguniform:1e-5:1e-1"}' },
    )
    .refine((space) => Object.keys(space).length > 0, 'expected at least one parameter')
    .refine((space) => JSON.stringify(space).length <= limits.searchSpaceBytes, 'expected at most 4 KiB'),
)

const EarlyStopping = z.strictObject({
  min_step: z.int().min(1).default(1).describe('The first step at which trials are compared.'),
  reduction_factor: z
    .int()
    .min(2)
    .max(100)
    .default(3)
    .describe('One in this many trials passes each comparison.'),
})
const Metric = line(250).min(1, 'expected the name of a metric')

/** The settings of a sweep, with defaults filled in. */
export const Sweep = z
  .object({
    parameters: z.record(z.string(), Distribution),
    objective: z.object({ metric: z.string(), goal: z.enum(['minimize', 'maximize']) }).optional(),
    algorithm: z.enum(sweepAlgorithms),
    trials: z.int(),
    parallel: z.int(),
    seed: z.int().optional(),
    repeat_over: z.string().optional(),
    early_stopping: EarlyStopping.optional(),
    max_gpu_hours: z.number().optional(),
  })
  .meta({ id: 'Sweep' })
export type Sweep = z.output<typeof Sweep>

export const usesOptuna = ({ algorithm }: Pick<Sweep, 'algorithm'>): boolean =>
  optunaAlgorithms.some((one) => one === algorithm)

/** Returns how many trials each setting gets. */
export function repeatsOf({
  parameters,
  repeat_over = '',
}: Pick<Sweep, 'parameters' | 'repeat_over'>): number {
  const seeds = Object.hasOwn(parameters, repeat_over) && parameters[repeat_over]
  return seeds ? sizeOf(seeds) : 1
}

export const SweepFields = z.strictObject({
  parameters: Space.describe('The distribution of each parameter. The spec uses a parameter as {{name}}.'),
  minimize: Metric.optional().describe("The metric to minimize. Its last value is a trial's result."),
  maximize: Metric.optional().describe('Like `minimize`, for a metric where higher is better.'),
  algorithm: z.enum(sweepAlgorithms).default('random').describe('tpe, cmaes and qmc use Optuna.'),
  trials: z
    .int()
    .min(1)
    .max(limits.sweepTrials)
    .optional()
    .describe('Number of trials. Default: 20 for each seed, or the whole grid.'),
  parallel: z.int().min(1).max(256).default(4).describe('Trials that are pending or running at a time.'),
  seed: z
    .int()
    .min(0)
    .max(2 ** 32 - 1)
    .optional()
    .describe('Seed for drawing the parameters.'),
  repeat_over: ParameterName.optional().describe(
    'Run each setting with every value of this parameter, and rank the settings by their mean. Default in a grid: `seed`.',
  ),
  early_stopping: z
    .union([z.boolean(), EarlyStopping], { error: 'expected true or {min_step, reduction_factor}' })
    .optional()
    .describe('Stop poor trials with ASHA.'),
  max_gpu_hours: z
    .number()
    .positive()
    .optional()
    .describe('The sweep ends when its trials have used this many GPU-hours.'),
  sampler: Document.optional().describe('Spec fields for the task that runs Optuna, such as `environment`.'),
})

/** The field `sweep`, as users write it. */
export const SweepInput = SweepFields.transform(
  ({ minimize, maximize, early_stopping, sampler: _, ...given }, ctx): Sweep => {
    const refuse = (message: string, ...path: string[]) =>
      ctx.issues.push({ code: 'custom', message, path, input: given })
    const metric = minimize ?? maximize
    if (minimize && maximize) refuse('cannot be combined with "minimize"', 'maximize')
    if (!metric && (early_stopping || usesOptuna(given)))
      refuse(
        `${early_stopping ? 'early stopping' : given.algorithm} requires a metric to minimize or maximize`,
        'minimize',
      )
    const parameters = Object.fromEntries(
      Object.entries(given.parameters).map(([name, one]) => [name, withKeys(one)]),
    )
    const hasSeeds = given.algorithm === 'grid' && 'seed' in parameters && Object.keys(parameters).length > 1
    const repeat_over = given.repeat_over ?? (hasSeeds ? 'seed' : undefined)
    const repeats = repeatsOf({ parameters, repeat_over })
    let trials = given.trials ?? 20 * repeats
    if (repeat_over && !Object.hasOwn(parameters, repeat_over))
      refuse(`expected one of the parameters: ${Object.keys(parameters).join(', ')}`, 'repeat_over')
    else if (repeat_over && given.algorithm !== 'grid') {
      if (repeats === Infinity)
        refuse('seeds require choice:A,B,C or int:LOW:HIGH', 'parameters', repeat_over)
      else if (Object.keys(parameters).length < 2)
        refuse('expected another parameter to search', 'parameters')
      else if (trials % repeats || trials > limits.sweepTrials)
        refuse(`expected a multiple of the ${repeats} seeds, up to ${limits.sweepTrials}`, 'trials')
    }
    if (given.algorithm === 'grid') {
      const [continuous] = Object.entries(given.parameters).find(([, one]) => sizeOf(one) === Infinity) ?? []
      const size = Object.values(given.parameters).reduce((all, one) => all * sizeOf(one), 1)
      trials = Math.min(size, given.trials ?? size)
      if (continuous) refuse('a grid requires choice:A,B,C or int:LOW:HIGH', 'parameters', continuous)
      else if (trials > limits.sweepTrials)
        refuse(`the grid has ${size} points; the limit is ${limits.sweepTrials} trials`, 'parameters')
    }
    return {
      ...given,
      parameters,
      trials,
      ...(repeat_over && { repeat_over }),
      ...(metric && { objective: { metric, goal: minimize ? 'minimize' : 'maximize' } }),
      ...(early_stopping && {
        early_stopping: early_stopping === true ? EarlyStopping.parse({}) : early_stopping,
      }),
    }
  },
)

/** The parameters of one trial. */
export const TrialValues = z.record(z.string(), Scalar)
export type TrialValues = z.output<typeof TrialValues>

/** A sampler's parameters. They are counted first, because errors about thousands of them would stall the agent. */
export const SuggestedValues = z.preprocess((values, ctx) => {
  // Each parameter takes more than 4 bytes of the search space.
  if (typeof values === 'object' && Object.keys(values ?? {}).length > limits.searchSpaceBytes / 4)
    ctx.addIssue('expected only the parameters of the search space')
  return values
}, TrialValues)
