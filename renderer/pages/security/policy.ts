import { type ContainerPolicy, imageActions, imageSubjects } from '../../../contract/cluster/policy.ts'
import { policyKinds, t } from '../../messages/security.ts'
import { named } from '../sharing/sharing.ts'

const unnamed = ['host_network', 'root', ...imageActions] as const
type Unnamed = (typeof unnamed)[number]
export type RuleKind = 'mount' | 'device' | 'capability' | Unnamed | 'allow' | 'deny'

/** One permission in the container policy. */
export interface Rule {
  readonly kind: RuleKind
  /** The path, capability name or destination. Empty for the other kinds. */
  readonly what: string
  readonly readOnly: boolean
  readonly for: readonly string[]
}

export const ruleKinds = Object.keys(policyKinds) as RuleKind[]
export const isNamed = (kind: RuleKind): kind is Exclude<RuleKind, Unnamed> =>
  !unnamed.some((one) => one === kind)

/** Whether the rule is about a network destination. Such rules apply to all users. */
export const isDestination = (kind: RuleKind): boolean => kind === 'allow' || kind === 'deny'

export const ruleTitle = ({ kind, what }: Pick<Rule, 'kind' | 'what'>): string => what || policyKinds[kind]

export function rulesOf({
  mounts,
  devices,
  capabilities,
  host_network,
  root,
  network,
  ...images
}: ContainerPolicy): Rule[] {
  const whole = (kind: RuleKind, subjects: readonly string[]): Rule[] =>
    subjects.length ? [{ kind, what: '', readOnly: false, for: subjects }] : []
  return [
    ...mounts.map((one): Rule => ({ kind: 'mount', what: one.path, readOnly: one.read_only, for: one.for })),
    ...devices.map((one): Rule => ({ kind: 'device', what: one.path, readOnly: false, for: one.for })),
    ...capabilities.map((one): Rule => ({
      kind: 'capability',
      what: one.name,
      readOnly: false,
      for: one.for,
    })),
    ...whole('host_network', host_network),
    ...whole('root', root),
    ...imageActions.flatMap((action) => whole(action, imageSubjects(images, action))),
    ...(['allow', 'deny'] as const).flatMap((kind) =>
      [...new Set(network?.[kind])].map((what) => ({ kind, what, readOnly: false, for: ['*'] })),
    ),
  ]
}

const isSame = (a: Pick<Rule, 'kind' | 'what'>, b: Pick<Rule, 'kind' | 'what'>) =>
  a.kind === b.kind && a.what === b.what

/** Builds an unvalidated policy from `rules`, removing `old` and adding or replacing `rule`. */
export function policyOf(rules: readonly Rule[], old: Rule | undefined, rule: Rule | undefined): unknown {
  const otherRules = rules.filter((one) => !(old && isSame(one, old)) && !(rule && isSame(one, rule)))
  const all = rule ? [...otherRules, rule] : otherRules
  const of = (kind: RuleKind) => all.filter((one) => one.kind === kind)
  return {
    mounts: of('mount').map((one) => ({ path: one.what, read_only: one.readOnly, for: one.for })),
    devices: of('device').map((one) => ({ path: one.what, for: one.for })),
    capabilities: of('capability').map((one) => ({ name: one.what, for: one.for })),
    host_network: of('host_network').flatMap((one) => one.for),
    root: of('root').flatMap((one) => one.for),
    ...Object.fromEntries(imageActions.map((action) => [action, of(action).flatMap((one) => one.for)])),
    ...(all.some(({ kind }) => isDestination(kind)) && {
      network: { allow: of('allow').map((one) => one.what), deny: of('deny').map((one) => one.what) },
    }),
  }
}

export const subjectsText = (subjects: readonly string[]): string =>
  subjects.includes('*') ? t.allUsers : subjects.map(named).join(', ')

/** Splits a list at spaces and commas. */
export const listFrom = (text: string): string[] => text.split(/[\s,]+/).filter((word) => word !== '')
