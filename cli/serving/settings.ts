import { type Command, Option } from 'commander'
import { formatDuration } from '../../contract/grammar/duration.ts'
import { defaultSettings, type EndpointPatch, maxReplicas } from '../../contract/kinds/endpoint.ts'
import { durationOption, graceOption, integerOption } from '../commands/options.ts'

const replicas = integerOption(1, maxReplicas)

const settings = [
  ['min_replicas', '--min-replicas <n>', integerOption(0, maxReplicas), 'Minimum number of replicas; with 0, an idle endpoint releases its resources'],
  ['max_replicas', '--max-replicas <n>', replicas, 'Maximum number of replicas'],
  ['concurrency', '--concurrency <n>', integerOption(1, 10_000), 'Requests in flight per replica that autoscaling aims for'],
  ['idle_seconds', '--idle-timeout <duration>', durationOption, 'Stop a replica above the minimum after it was not needed for this long'],
  ['yield_idle_seconds', '--yield-idle <duration>', durationOption, 'Idle time after which such a replica yields to pending work'],
  ['yield_busy_seconds', '--yield-busy <duration>', durationOption, 'Time after which such a replica yields even if it is busy'],
  ['hold_seconds', '--hold-timeout <duration>', graceOption, 'How long a request waits for a replica'],
  ['start_seconds', '--start-timeout <duration>', durationOption, 'How long a new replica may take to become ready'],
  ['drain_seconds', '--drain-timeout <duration>', graceOption, 'How long a stopping replica may take to finish its requests'],
] as const // prettier-ignore

/** Adds the options of `serve` and `endpoint scale` that restart nothing. */
export function settingOptions(command: Command): Command {
  command.addOption(
    new Option('--replicas <n>', 'Fixed number of replicas')
      .argParser(replicas)
      .conflicts(['minReplicas', 'maxReplicas']),
  )
  for (const [field, flags, parse, text] of settings) {
    const initial = field.endsWith('_seconds')
      ? formatDuration(defaultSettings[field]).replace(' 0s', '')
      : defaultSettings[field]
    command.option(flags, `${text} (initially ${initial})`, parse)
  }
  return command
}

/** Returns the settings that were specified on the command line. */
export function settingsOf(command: Command): EndpointPatch {
  const values = command.opts<Record<string, number | undefined>>()
  const given = settings.map(([field, flags]) => {
    const fixed = field.endsWith('_replicas') ? values.replicas : undefined
    return [field, fixed ?? values[new Option(flags).attributeName()]] as const
  })
  return Object.fromEntries(given.filter(([, value]) => value !== undefined))
}
