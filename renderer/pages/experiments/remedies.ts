// Turns the advice of a failure into a link to the prefilled form. The user still has to submit that form.
import type { Message, MessageArg } from '../../../contract/messages/catalog.ts'
import { render } from '../../../contract/messages/cluster.ts'
import { bytesText } from '../../../contract/workload/spec-to-input.ts'
import { language } from '../../messages/language.ts'
import { t } from '../../messages/remedies.ts'
import { withFieldNames, withoutCommands } from '../../ui/without-commands.ts'
import type { FormValues } from './form.ts'

export interface Remedy {
  readonly title: string
  readonly change: Change
}

/** The values come from a log, so they may only be names and numbers, and never a URL or an option. */
const fields = {
  packages: /^[A-Za-z0-9][\w.-]{0,99}( [A-Za-z0-9][\w.-]{0,99}){0,29}$/,
  apt: /^[a-z0-9][a-z0-9.+-]{0,99}$/,
  asOf: /^\d{4}-\d\d-\d\d$/,
  memory: /^\d{1,15}(Ki|Mi|Gi)?$/,
  gpus: /^1$/,
}
type Change = Partial<Record<keyof typeof fields, string>>

function remedyOf({ key, args = {} }: Message): [title: string, Change] | undefined {
  const text = (name: string) => (typeof args[name] === 'string' ? args[name] : '')
  const add = (names: string): [string, Change] => [
    t.addPackages(names.replaceAll(' ', ', ')),
    { packages: names },
  ]
  if (key === 'hint.package' || key === 'hint.module') return add(text('name') || text('module'))
  if (key === 'hint.packages') return add(text('options').replaceAll('--with ', ''))
  if (key === 'hint.apt') return [t.addPackages(text('name')), { apt: text('name') }]
  if (['hint.as_of', 'hint.as_of_release', 'hint.earlier_date', 'hint.also_as_of'].includes(key))
    return [t.useDate(text('date')), { asOf: text('date') }]
  if (key === 'hint.no_gpu') return [t.requestGpu, { gpus: '1' }]
  if (key === 'end.oom') return [t.doubleMemory, { memory: bytesText(2 * Number(args['bytes'])) }]
  return undefined
}

const isMessage = (arg: MessageArg | undefined): arg is Message =>
  typeof arg === 'object' && !!arg && 'key' in arg

/** Puts a reason into words. Advice that a button can follow becomes one of `remedies`. Only keys decide that, never text. */
export function withRemedies(reason: Message): { text: string; remedies: Remedy[] } {
  const remedies: Remedy[] = []
  function rewrite(message: Message): MessageArg {
    const { key, args = {} } = message
    // The page has the button for this command.
    if (key === 'end.retry_hint' && isMessage(args['cause'])) return rewrite(args['cause'])
    const parts = Object.entries(args).map(
      ([name, arg]) => [name, isMessage(arg) ? rewrite(arg) : arg] as const,
    )
    const rewritten = { key, args: Object.fromEntries(parts) }
    if (['hint.gpu_memory', 'hint.gpu_share', 'hint.shared_memory'].includes(key))
      return withFieldNames(render(message, language))
    const [title, change] = remedyOf(message) ?? []
    if (
      !title ||
      !change ||
      !Object.entries(change).every(([name, value]) => fields[name as keyof Change].test(value))
    )
      return rewritten
    remedies.push({ title, change })
    return withoutCommands(render(rewritten, language))
  }
  const result = rewrite(reason)
  return { text: isMessage(result) ? render(result, language) : (result as string), remedies }
}

/** The form has no fields for the resources of several roles. */
export const changesResources = ({ change }: Remedy): boolean => !!(change.memory ?? change.gpus)

export function applyRemedy(values: FormValues, remedy: Remedy | undefined): void {
  const { packages, apt, ...replaced } = remedy?.change ?? {}
  Object.assign(values, replaced)
  if (packages) values.packages = [values.packages, ...packages.split(' ')].filter(Boolean).join('\n')
  if (apt) values.apt = [values.apt, apt].filter(Boolean).join(', ')
}
