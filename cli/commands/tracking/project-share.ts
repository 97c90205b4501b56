import { type Command, Option } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import { type JobScope, type Project, projectKind } from '../../../contract/kinds/project.ts'
import { UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { plain } from '../../output/table.ts'
import { yesOption } from '../../prompt.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { confirmPlan } from '../access/handover.ts'
import type { DeletionOptions } from '../deletion.ts'
import { type ShareOptions, shareOptions, sharingChange } from '../share.ts'

interface Options extends ShareOptions, DeletionOptions {
  jobs?: boolean
  oldJobs?: boolean
  offerTo?: string
  accept?: boolean
  cancelOffer?: boolean
}

const sharingFlags = ['with', 'without', 'visibility', 'level']

/** Adds `project share`, which also shares jobs, and offers the project to a new owner. */
export function projectShareVerb(
  group: Command,
  tool: Tool,
  show: (project: Project, options: CommonOptions) => void,
): void {
  const command = verb(
    group,
    'share',
    'Change who can access a project, or offer it to a new owner\n\nA new share with --with also gives read access to the logs, outputs and code of your own jobs in the project, including later ones. It gives no shell, secrets or volumes.',
  ).argument('<name>', "Name of the project (NAME, or OWNER/NAME if it is another user's)")
  shareOptions(command, projectKind.shareLevels)
    .option('--jobs', 'Include your jobs, also for an existing share or the project default')
    .option('--old-jobs', 'Like --jobs, but also include jobs from before 0.6, whose logs may show secrets')
    .option('--no-jobs', 'Include none of your jobs')
    .addOption(
      new Option('--offer-to <user>', 'Offer the project with your runs and jobs to a new owner').conflicts(
        sharingFlags,
      ),
    )
    .addOption(
      new Option('--accept', 'Become the owner of a project that is offered to you').conflicts([
        ...sharingFlags,
        'offerTo',
        'jobs',
        'oldJobs',
      ]),
    )
    .addOption(
      new Option('--cancel-offer', 'Withdraw or decline the offer').conflicts([
        ...sharingFlags,
        'offerTo',
        'accept',
        'jobs',
        'oldJobs',
        'dryRun',
      ]),
    )
    .addOption(
      new Option('--force', 'With --accept: also accept a project whose name you already use').conflicts([
        ...sharingFlags,
        'offerTo',
      ]),
    )
    .addOption(
      new Option('--dry-run', 'With --offer-to or --accept: show the plan, and change nothing').conflicts(
        sharingFlags,
      ),
    )
    .option(...yesOption)
    .action((project: string, options: Options) => {
      const scope = scopeOf(options)
      if (options.offerTo ?? options.accept ?? options.cancelOffer)
        return connected(tool, options, ({ client }) => changeOffer(tool, client, project, options))
      if (scope && !options.with)
        throw new UsageError(
          'Jobs are shared only with the users and teams that you name.',
          'Add --with user:NAME or --with team:NAME.',
        )
      const change = sharingChange(options)
      return connected(tool, options, async ({ client }) => {
        const params = { project }
        const before = await client.call('projects.get', { params })
        const jobs = scope && Object.fromEntries((options.with ?? []).map((subject) => [subject, scope]))
        // A share that was revoked meanwhile would otherwise come back as a new one, with jobs.
        const headers = { 'if-match': `"${before.resource_version}"` }
        const after = await client.call('projects.share', {
          params,
          headers,
          body: { ...change(before.sharing), ...(jobs && { jobs }) },
        })
        show(after, options)
        if (after.own_jobs && scope !== 'none' && options.with) {
          const { name } = await client.call('me.get', {})
          for (const subject of options.with) tool.terminal.err(sharedJobsText(after, name, subject))
        } else if (after.own_jobs?.all && options.visibility && options.visibility !== 'private')
          tool.terminal.err('--visibility shares only the runs. To share your jobs, use --with.\n')
      })
    })
}

function scopeOf({ jobs, oldJobs }: Options): JobScope | undefined {
  if (oldJobs && jobs === false) throw new UsageError('--old-jobs cannot be combined with --no-jobs.')
  if (oldJobs) return 'all'
  if (jobs === undefined) return undefined
  return jobs ? 'masked' : 'none'
}

function sharedJobsText({ job_shares = [], own_jobs }: Project, user: string, subject: string): string {
  const { masked = 0, all = 0 } = own_jobs ?? {}
  const scope = job_shares.find((share) => share.owner === user && share.with === subject)?.jobs
  if (!scope) return `${subject} gets none of your jobs in this project. To share them, add --jobs.\n`
  const left = scope === 'masked' ? all - masked : 0
  return (
    `${subject} can read the logs, outputs and code of ${all - left} of your jobs in this project, and of later ones.\n` +
    (left
      ? `Not shared: ${left} from before 0.6, whose logs may show secrets. To share them, add --old-jobs.\n`
      : '')
  )
}

async function changeOffer(
  { terminal }: Tool,
  client: Client,
  project: string,
  options: Options,
): Promise<void> {
  const params = { project }
  if (options.cancelOffer) {
    await client.call('projects.cancel_offer', { params })
    return terminal.err(`Project ${project} is not offered any more. Its shares stay as they are.\n`)
  }
  const to = options.offerTo?.replace(/^user:/, '')
  const { id } = await client.call('projects.get', { params })
  const { plan, text } = await confirmPlan(
    terminal,
    options,
    to
      ? {
          send: (step) =>
            client.call('projects.offer', { params, body: { to, jobs: scopeOf(options), ...step } }),
          question: `Offer this to ${to}, who can then see the project and its runs?`,
          success: `Offered to ${to}, who can accept it with: submarine project share ${id} --accept`,
        }
      : {
          send: (step) =>
            client.call('projects.accept_offer', { params, body: { force: options.force, ...step } }),
          question: 'Become the owner of this work?',
          success: `You now own project ${id}.`,
        },
  )
  print(terminal, options.output, plan, () => text)
}

/** Returns a line for each user or team that can read jobs through the project. */
export const projectAccessText = ({ job_shares = [] }: Project): string =>
  job_shares
    .map(
      (share) =>
        plain(
          `Jobs of ${share.owner}${share.jobs === 'all' ? ', also from before 0.6' : ''}: shared with ${share.with}`,
        ) + '\n',
    )
    .join('')
