import type { Cluster } from '../../contract/api/objects.ts'
import { type Localizable, localized, paired } from '../messages/localized.ts'

/** Returns a warning in the console's language. That of a stalled job loses its CLI commands, because the job's page has both. */
export function warningText(warning: Localizable): string {
  const text = localized(warning)
  return warning.text?.key === 'warning.stalled' ? text.replace(/[^.。]*`submarine .*/, '') : text
}

const matching = (info: Cluster | undefined, key: string, argument: string, value: string) =>
  paired(info?.warnings, info?.warning_texts)
    .filter(({ text }) => text?.key === key && text.args?.[argument] === value)
    .map(warningText)

/** Returns the warning that a job has stopped writing, if it has. */
export const stallWarning = (info: Cluster | undefined, id: string): string | undefined =>
  matching(info, 'warning.stalled', 'id', id)[0]

/** Returns a warning for each disk of a node that will soon be full. */
export const diskWarnings = (info: Cluster | undefined, name: string): string[] =>
  matching(info, 'warning.disk_filling', 'name', name)
