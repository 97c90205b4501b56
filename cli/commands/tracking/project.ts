import { plain } from '../../output/table.ts'
import { type CommonOptions, connected, verb } from '../../tool.ts'
import type { KindCommand } from '../kind-command.ts'
import { projectAccessText, projectShareVerb } from './project-share.ts'

export const projectCommand: KindCommand<'project'> = {
  summary: 'Manage projects, which group runs',
  columns: [
    { title: 'MLFLOW ID', cell: ({ number }) => String(number) },
    {
      title: 'STATE',
      cell: ({ archived, offered_to }) =>
        (archived ? 'archived' : 'active') + (offered_to ? plain(`, offered to ${offered_to}`) : ''),
    },
    { title: 'DESCRIPTION', cell: ({ description, title }) => plain(description || (title ?? '-')) },
  ],
  details: projectAccessText,
  omitted: ['VERSION', 'USED BY'],
  deleteNote:
    'The runs of a project are deleted with it. Other users can restore their own runs for 30 days.',
  addVerbs(group, tool, show) {
    projectShareVerb(group, tool, show)
    verb(group, 'set', 'Create or update a project')
      .argument('<name>', 'Name of the project (NAME or OWNER/NAME)')
      .option('--team <name>', 'Let the members of a team read and log runs in the new project')
      .option('--description <text>', 'Description')
      .option('--archived', 'Accept no new runs')
      .option('--no-archived', 'Accept new runs again')
      .action(
        (
          project: string,
          options: CommonOptions & { team?: string; description?: string; archived?: boolean },
        ) =>
          connected(tool, options, async ({ client }) => {
            const { team, description, archived } = options
            const body = { team, description, archived }
            show(await client.call('projects.put', { params: { project }, body }), options)
          }),
      )
  },
}
