import { withoutCommands } from './without-commands.ts'
import type { Cluster } from '../../contract/api/objects.ts'
import { type Localizable, localized, paired } from '../messages/localized.ts'
import { t } from '../messages/overview.ts'

/** The link beside each of these leads to a page that does what its commands do. */
const withButton = /^warning\.(stalled|disk_filling|backup|backup_overdue)$/

/** Returns a warning in the console's language and words. */
export function warningText(warning: Localizable): string {
  const { key = '', args } = warning.text ?? {}
  if (key === 'members.one_voter') return t.oneVoter(args?.['name'] as string)
  if (key === 'warning.one_node') return t.oneNode(args?.['name'] as string)
  return withButton.test(key) ? withoutCommands(localized(warning)) : localized(warning)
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
