import type { Command } from 'commander'
import { connected, type Tool, verb } from '../../tool.ts'
import { deleteWithPlan, type DeletionOptions, deletionOptions } from '../deletion.ts'
import { findToChange } from './resolve.ts'

export function deleteVerb(group: Command, tool: Tool): void {
  deletionOptions(verb(group, 'delete', 'Delete experiments with their logs and files'))
    .argument('<names...>', 'IDs or names of finished experiments')
    .action((names: string[], options: DeletionOptions) =>
      connected(tool, options, async ({ client }) => {
        // In version 0.3, a name can also mean another user's experiment.
        const find = (ref: string) => findToChange(client, ref)
        const remove = async (ref: string) =>
          client.call('experiments.delete', { params: { experiment: (await find(ref)).id } })
        const targets = names.map((ref) => ({ kind: 'experiment' as const, ref }))
        await deleteWithPlan(tool.terminal, client, targets, options, { legacy: { find, remove } })
      }),
    )
}
