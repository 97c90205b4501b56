import type { Command } from 'commander'
import { ProblemError } from '../../contract/api/problem.ts'
import { UsageError } from '../failure.ts'
import { print } from '../output/print.ts'
import { plain, properties } from '../output/table.ts'
import { type CommonOptions, connected, type Tool, verb } from '../tool.ts'
import type { KindCommand } from './kind-command.ts'

interface SetOptions extends CommonOptions {
  image?: string
  vmImage?: string
  team?: string
  description?: string
}

export const environmentCommand: KindCommand<'environment'> = {
  summary: 'Manage environments (named container images to run in)',
  columns: [{ title: 'IMAGE', cell: (one) => plain(one['docker-image']) }],
  addVerbs(group, tool, show) {
    verb(group, 'set', 'Create an environment, or add a new version of it')
      .argument('<name>', 'Name of the environment (NAME or OWNER/NAME)')
      .option('--image <image>', 'Container image, such as python:3.12 (required for a new environment)')
      .option('--vm-image <image>', 'VM image, for reference only; not used to run tasks ("" removes it)')
      .option('--team <team>', 'Let the members of a team use the new environment')
      .option('--description <text>', 'Description')
      .action((environment: string, options: SetOptions) =>
        connected(tool, options, async ({ client }) => {
          const params = { environment }
          const before = await client.call('environments.get', { params }).catch(undefinedIfMissing)
          const {
            image = before?.['docker-image'],
            vmImage = before?.['vm-image'],
            team,
            description,
          } = options
          if (image === undefined)
            throw new UsageError(
              'A new environment needs a container image.',
              'Use --image, for example --image python:3.12.',
            )
          const body = { 'docker-image': image, 'vm-image': vmImage || undefined, team, description }
          show(await client.call('environments.put', { params, body }), options)
        }),
      )
    defaultVerb(group, tool)
  },
}

function defaultVerb(group: Command, tool: Tool): void {
  verb(group, 'default', 'Show or set the environment for experiments that do not specify an image')
    .argument('[name]', 'Environment to use by default (NAME or OWNER/NAME)')
    .option(
      '--cluster',
      "Set the cluster's default instead of your own; all users can then see it (admins only)",
    )
    .option('--unset', 'Remove the default')
    .action((name: string | undefined, options: CommonOptions & { cluster?: boolean; unset?: boolean }) => {
      if (name !== undefined && options.unset)
        throw new UsageError('A name and --unset cannot be used together.')
      const route = options.cluster ? 'environmentDefaults.set_cluster' : 'environmentDefaults.set_user'
      return connected(tool, options, async ({ client }) => {
        const defaults = await (name === undefined && !options.unset
          ? client.call('environmentDefaults.get', {})
          : client.call(route, { body: { environment: name ?? null } }))
        print(tool.terminal, options.output, defaults, () =>
          properties([
            ['Your default', plain(defaults.user ?? 'none')],
            ['Cluster default', plain(defaults.cluster ?? 'none')],
          ]),
        )
      })
    })
}

function undefinedIfMissing(error: unknown): undefined {
  if (error instanceof ProblemError && error.code === 'not_found') return undefined
  throw error
}
