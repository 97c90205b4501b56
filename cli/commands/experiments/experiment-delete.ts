import type { Command } from 'commander'
import type { DeletionPlan, DeletionTarget } from '../../../contract/data/deletion.ts'
import { counted } from '../../../contract/grammar/counted.ts'
import { limits } from '../../../contract/api/limits.ts'
import { listed } from '../../../contract/messages/format.ts'
import { UsageError } from '../../failure.ts'
import { connected, type Tool, verb } from '../../tool.ts'
import { deleteWithPlan, type DeletionOptions, deletionOptions } from '../deletion.ts'
import { integerOption } from '../options.ts'

interface Options extends DeletionOptions {
  path?: string[]
  task?: string
  keepBest?: number
}

export function deleteVerb(group: Command, tool: Tool): void {
  deletionOptions(verb(group, 'delete', 'Delete experiments with their logs and files, or only some outputs'))
    .argument('<names...>', 'IDs or names of finished experiments')
    .option('--path <patterns...>', "Delete only these outputs, such as 'checkpoint-*/optimizer.pt'")
    .option('--task <task>', 'With --path: include only this task, such as worker-0')
    .option(
      '--keep-best <n>',
      'With --path: leave out the best N trials of a sweep',
      integerOption(1, limits.sweepTrials),
    )
    .action((names: string[], options: Options) =>
      connected(tool, options, async ({ client }) => {
        if ((options.path ?? options.task ?? options.keepBest) !== undefined) {
          const describe = (plan: DeletionPlan) => `${counted(filesIn(plan), 'file')} of ${listed(names)}`
          await deleteWithPlan(tool.terminal, client, outputTargets(names, options), options, { describe })
          return
        }
        const targets = names.map((ref) => ({ kind: 'experiment' as const, ref }))
        await deleteWithPlan(tool.terminal, client, targets, options)
      }),
    )
}

function outputTargets(names: readonly string[], { path: paths, task, keepBest }: Options): DeletionTarget[] {
  if (!paths) throw new UsageError("--task and --keep-best need --path, such as --path 'checkpoint-*'.")
  if (paths.includes('')) throw new UsageError('Nothing was deleted, because a path is empty.')
  return names.map((ref) => ({ kind: 'outputs', ref, paths, task, keep_best: keepBest }))
}

const filesIn = ({ objects }: DeletionPlan) =>
  objects.reduce((sum, { kind, count }) => sum + (kind === 'outputs' ? count : 0), 0)
