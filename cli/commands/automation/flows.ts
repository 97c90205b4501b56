import { type Command, InvalidArgumentError, Option } from 'commander'
import { limits } from '../../../contract/api/limits.ts'
import { pickFields } from '../../../contract/flows/document.ts'
import { parseDistribution, sweepAlgorithms } from '../../../contract/flows/sweep.ts'
import { UsageError } from '../../failure.ts'
import { runTemplate, type TemplateRunOptions, valueOptions } from './template.ts'
import { childrenTable } from '../../output/children.ts'
import { print } from '../../output/print.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { integerOption } from '../options.ts'
import { findExperiment } from '../experiments/resolve.ts'
import { run, runOptions, distributedOptions } from '../experiments/run.ts'

/** Adds `experiment children`. */
export function flowVerbs(experiment: Command, tool: Tool): void {
  const { terminal } = tool
  readVerb(experiment, 'children <id>', 'List the steps of a pipeline or the trials of a sweep').action(
    (id: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const query = consistencyOf(options)
        const found = await findExperiment(client, id, query)
        const list = await client.call('experiments.children', { params: { experiment: found.id }, query })
        print(terminal, options.output, list, () => childrenTable(found, list.items))
      }),
  )
}

interface SweepOptions extends TemplateRunOptions {
  param: Record<string, string>
  template?: string
  minimize?: string
  maximize?: string
  algorithm?: string
  trials?: number
  parallel?: number
  seed?: number
  repeatOver?: string
  earlyStopping?: number
  maxGpuHours?: number
  samplerEnvironment?: string
}

function paramOption(text: string, before: Record<string, string> = {}): Record<string, string> {
  const [name = '', value] = text.split(/=(.*)/s, 2)
  const read =
    value === undefined
      ? { error: 'expected NAME=DISTRIBUTION, such as lr=loguniform:1e-5:1e-1' }
      : parseDistribution(value)
  if ('error' in read) throw new InvalidArgumentError(`${read.error}.`)
  return { ...before, [name]: value ?? '' }
}

export function sweepVerb(program: Command, tool: Tool): void {
  const command = verb(
    program,
    'sweep',
    'Search for the best hyperparameters\n\nRuns the command once for each trial, with {{NAME}} replaced by the value of that parameter.',
  )
    .argument('[command...]', 'Command to run, with {{NAME}} for each parameter')
    .usage('--param NAME=DISTRIBUTION [options] -- CMD [ARG…]')
    .requiredOption(
      '-p, --param <name=distribution>',
      'Search uniform:LOW:HIGH, loguniform:LOW:HIGH, int:LOW:HIGH, logint:LOW:HIGH or choice:A,B,C (repeatable)',
      paramOption,
    )
    .option('--minimize <metric>', 'Find the trial with the lowest last value of this metric')
    .option('--maximize <metric>', 'Find the trial with the highest last value of this metric')
    .addOption(
      new Option(
        '--algorithm <name>',
        'Search algorithm; tpe, cmaes and qmc use Optuna (default: random)',
      ).choices(sweepAlgorithms),
    )
    .option(
      '--trials <n>',
      'Number of trials (default: 20 for each seed, or the whole grid)',
      integerOption(1, limits.sweepTrials),
    )
    .option('--parallel <n>', 'Maximum number of trials at a time (default: 4)', integerOption(1, 256))
    .option('--seed <n>', 'Seed of the search', integerOption(0, 2 ** 32 - 1))
    .option(
      '--repeat-over <name>',
      'Run each setting with every value of this parameter, and rank by the mean (default in a grid: seed)',
    )
    .option(
      '--early-stopping <step>',
      'Stop poor trials with ASHA, first at this step of the metric',
      integerOption(1, 1e9),
    )
    .option('--max-gpu-hours <hours>', 'End the sweep when its trials have used this many GPU-hours', Number)
    .option(
      '--sampler-environment <name>',
      "Environment that has Optuna (default: install it in the trials' environment)",
    )
    .option('--template <name>', 'Search the parameters of a template instead of running a command')
  distributedOptions(runOptions(valueOptions(command)))
    .addHelpText(
      'after',
      "\nExample:\n  submarine sweep --param lr=loguniform:1e-5:1e-1 --minimize val/loss \\\n    --trials 40 -- python train.py --lr '{{lr}}'",
    )
    .passThroughOptions()
    .action((words: string[], options: SweepOptions) => {
      const { earlyStopping, samplerEnvironment, template } = options
      const sweep = {
        ...pickFields({ ...options }, ['minimize', 'maximize', 'algorithm', 'trials', 'parallel', 'seed']),
        parameters: options.param,
        max_gpu_hours: options.maxGpuHours,
        repeat_over: options.repeatOver,
        ...(earlyStopping && { early_stopping: { min_step: earlyStopping } }),
        ...(samplerEnvironment && { sampler: { environment: samplerEnvironment } }),
      }
      if (template ? words.length : (options.set ?? options.values))
        throw new UsageError('Use either a command, or --template with --set and --values.')
      return template ? runTemplate(tool, template, options, { sweep }) : run(tool, words, options, { sweep })
    })
}
