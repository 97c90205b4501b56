import { ProblemError } from '../../contract/api/problem.ts'
import { UsageError } from '../failure.ts'
import { plain } from '../output/table.ts'
import { type CommonOptions, connected, verb } from '../tool.ts'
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
      .option('--vm-image <image>', 'Virtual machine image; it is only stored ("" removes it)')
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
  },
}

function undefinedIfMissing(error: unknown): undefined {
  if (error instanceof ProblemError && error.code === 'not_found') return undefined
  throw error
}
