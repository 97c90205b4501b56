import { type Command, Option } from 'commander'
import {
  priorityClasses,
  restartPolicies,
  type RestartPolicy,
} from '../../../contract/workload/scheduling.ts'
import type { ExperimentInput } from '../../../contract/workload/spec.ts'
import { durationOption, graceOption, repeated, integerOption } from '../options.ts'
import { definedFields } from '../partial-update.ts'

/** The scheduling options of `run`. */
export interface SchedulingOptions {
  cluster?: string
  queue?: string
  team?: string
  project?: string
  priority?: (typeof priorityClasses)[number]
  preemptible?: boolean
  grace?: number
  retries?: number
  restart?: RestartPolicy
  array?: string
  constraint?: string[]
  prefer?: string[]
  spread?: boolean
  even?: boolean
  lossPolicy?: string
  idleStop?: number
}

/** Adds the scheduling options that `run` and `serve` share. */
export function queueOptions(command: Command): Command {
  return command
    .option(
      '--cluster <name>',
      'Compute cluster to run on, or "local" (default: set by the queue or `cluster compute default`)',
    )
    .option('--queue <name>', 'Queue to submit to (default: "default")')
    .option(
      '--team <name>',
      "Use this team's quota, and let it see a job or endpoint (default: your team's quota, not shared)",
    )
    .option('--project <name>', 'Project for its runs (default: your project "default")')
    .addOption(
      new Option('--priority <priority>', 'Priority; the queue sets the default').choices(priorityClasses),
    )
    .option(
      '--constraint <text>',
      'Require matching nodes, such as "gpu.model = A100" or "label.zone in (a, b)" (repeatable)',
      repeated,
    )
}

export function schedulingOptions(command: Command): Command {
  return queueOptions(command)
    .option(
      '--preemptible',
      'Allow higher-priority experiments to preempt and requeue this one (default for low priority)',
    )
    .option('--no-preemptible', 'Do not allow preemption, even at low priority')
    .option(
      '--grace <duration>',
      'Time between SIGTERM and SIGKILL, such as 5m (default: 2m for GPU jobs, else 10s)',
      graceOption,
    )
    .option('--retries <n>', 'Maximum number of retries (default: 0)', integerOption(0, 100))
    .addOption(
      new Option('--restart <policy>', 'Restart policy for long-running tasks; the default is never').choices(
        restartPolicies,
      ),
    )
    .option(
      '--array <indices>',
      'Run a job array with one task per index; 1-100%4 runs 100 tasks, 4 at a time',
    )
    .option(
      '--prefer <text>',
      'Prefer matching nodes, such as "label.zone = a weight 20" (repeatable)',
      repeated,
    )
    .option('--spread', 'Spread tasks across nodes instead of packing them')
    .option('--even', 'Run the same number of tasks on each node (per role)')
    .option(
      '--loss-policy <policy>',
      'Action when a task\'s node is unreachable: hold (wait for the node), "lease 10m" (pause the task after that time, then reschedule it) or replace-now (it may run twice) (default: hold, or "lease 10m" with --retries and at least three nodes)',
    )
    .option(
      '--idle-stop <duration>',
      'Stop the experiment after its GPUs (or CPUs, if it has no GPUs) are idle for this long, such as 1h',
      durationOption,
    )
}

/** Converts the specified scheduling options to spec fields. */
export function schedulingOf(options: SchedulingOptions): Partial<ExperimentInput> {
  const { queue, team, priority, preemptible, grace, retries, restart, array, constraint, prefer, even } =
    options
  const fields = {
    cluster: options.cluster,
    queue,
    team,
    project: options.project,
    priority,
    preemptible,
    grace,
    retries,
    restart,
    array,
    constraints: constraint,
    affinities: prefer,
    placement: options.spread ? ('spread' as const) : undefined,
    even,
    loss_policy: options.lossPolicy,
    idle_stop: options.idleStop,
  }
  return definedFields(fields)
}
