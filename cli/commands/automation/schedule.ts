import { Option } from 'commander'
import { ProblemError } from '../../../contract/api/problem.ts'
import { overlapPolicies, type Schedule, pauseRequest } from '../../../contract/kinds/schedule.ts'
import type { ExperimentInput } from '../../../contract/workload/spec.ts'
import type { Connection } from '../../connection/open.ts'
import { UsageError, ifMissing } from '../../failure.ts'
import { plain } from '../../output/table.ts'
import { warnOfRemovedCode } from '../../code-upload/notices.ts'
import { withFields } from '../../code-upload/upload.ts'
import { readSpecFile } from '../../spec/read.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import type { KindCommand } from '../kind-command.ts'
import { uploadCode } from '../../code-upload/code.ts'

const nameArgument = ['<name>', 'Name of the schedule (NAME or OWNER/NAME)'] as const

interface SetOptions extends CommonOptions {
  file?: string
  code?: string
  forceUpload?: boolean
  cron?: string
  timeZone?: string
  overlap?: Schedule['overlap']
  team?: string
  description?: string
}

export const scheduleCommand: KindCommand<'schedule'> = {
  summary: 'Manage schedules (recurring experiments)',
  columns: [
    { title: 'CRON', cell: ({ cron, time_zone }) => plain(`${cron} (${time_zone})`) },
    { title: 'NEXT RUN', cell: ({ next_run }) => next_run?.replace('.000', '') ?? 'paused' },
    {
      title: 'LAST RUN',
      cell: ({ last_runs: [run] }) => plain(run?.experiment ?? run?.error ?? run?.outcome ?? '-'),
    },
  ],
  omitted: ['VERSION'],
  addVerbs(group, tool, show) {
    verb(
      group,
      'set',
      'Create or update a schedule\n\nOptions that you omit stay as they are, but --file also replaces the code.',
    )
      .argument(...nameArgument)
      .option('-f, --file <file>', 'Spec, pipeline, sweep or template call to submit')
      .option('--code <dir>', 'Upload a directory as the code of every run')
      .option('--force-upload', 'Upload the directory even if it is your home directory or /')
      .option('--cron <expression>', 'Times to run, such as "0 2 * * *" or @daily')
      .option('--time-zone <zone>', 'Time zone, such as Europe/Berlin (default: UTC)')
      .addOption(
        new Option('--overlap <policy>', 'Policy while the previous run is active (default: skip)').choices(
          overlapPolicies,
        ),
      )
      .option('--team <name>', 'Let the members of a team see the new schedule')
      .option('--description <text>', 'Description')
      .action((schedule: string, options: SetOptions) =>
        connected(tool, options, async (connection) =>
          show(await set(tool, connection, schedule, options), options),
        ),
      )
    for (const [name, summary] of [
      ['pause', 'Pause a schedule; active experiments continue'],
      ['resume', 'Resume a paused schedule'],
    ] as const)
      verb(group, name, summary)
        .argument(...nameArgument)
        .action((schedule: string, options: CommonOptions) =>
          connected(tool, options, async ({ client }) => {
            const before = await client.call('schedules.get', { params: { schedule } })
            show(await client.call('schedules.put', pauseRequest(before, name === 'pause')), options)
          }),
        )
  },
}

async function set({ terminal }: Tool, connection: Connection, schedule: string, options: SetOptions) {
  const { client } = connection
  const file = options.file === undefined ? undefined : await readSpecFile(terminal, options.file)
  const before: Partial<Schedule> =
    (await client.call('schedules.get', { params: { schedule } }).catch(ifMissing)) ?? {}
  const {
    cron = before.cron,
    timeZone: time_zone = before.time_zone,
    overlap = before.overlap,
    team,
    description,
  } = options
  let experiment = file?.input ?? before.experiment
  if (!cron || !experiment) throw new UsageError('A new schedule needs --cron and --file.')
  if (options.code !== undefined) {
    const code = await uploadCode(terminal, connection, options.code, options)
    experiment = withFields(experiment as ExperimentInput, { code })
  }
  const body = { cron, time_zone, overlap, paused: before.paused, experiment, team, description }
  const saved = await client.call('schedules.put', { params: { schedule }, body }).catch((error: unknown) => {
    if (!file || !(error instanceof ProblemError) || error.code !== 'invalid_spec' || !error.errors)
      throw error
    throw file.explain(
      error.errors.map((one) => ({ ...one, pointer: one.pointer.replace(/^\/experiment/, '') })),
    )
  })
  warnOfRemovedCode(terminal, before.experiment, experiment)
  return saved
}
