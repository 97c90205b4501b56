import type { Node } from '../../../contract/cluster/nodes.ts'
import type { ExperimentSummary } from '../../../contract/api/objects.ts'
import type { AccessTarget } from '../../../contract/api/permission.ts'
import type { RouteId } from '../../../contract/api/routes.ts'
import { looks, densities, pages, sectionTitles } from '../../messages/app.ts'
import { type Language, languages } from '../../messages/language.ts'
import { t } from '../../messages/palette.ts'
import { words } from '../../messages/words.ts'
import { canDelete, canStop } from '../../pages/experiments/actions.ts'
import { choices, type Choices } from '../../state/choices.ts'
import { localTime } from '../../ui/format.ts'
import { href, type PlainPage, plainPages } from '../routes.ts'
import { needs, sectionOf } from '../sections.ts'

/** An entry in the command palette. */
export interface Command {
  readonly key: string
  readonly title: string
  /** The category shown beside the title. */
  readonly kind: string
  /** Additional search keywords. */
  readonly also?: string
  readonly does: { readonly go: string } | { readonly run: () => void }
}

export interface CommandHandlers {
  /** Checks a permission. Commands that the user cannot run are hidden. */
  readonly may: (route: RouteId, target?: AccessTarget) => boolean
  readonly choose: <K extends keyof Choices>(what: K, value: Choices[K]) => void
  readonly speak: (language: Language) => void
  readonly copyPage: () => void
  readonly logOut: () => void
  readonly showShortcuts: () => void
}

export function commandsFor(
  nodes: readonly Node[],
  experiments: readonly ExperimentSummary[],
  handlers: CommandHandlers,
): readonly Command[] {
  return [
    ...plainPages.filter((page) => !needs[page] || handlers.may(needs[page])).map(pageCommand),
    ...nodes.flatMap((node) => nodeCommands(node, handlers)),
    ...titled(experiments).flatMap(([experiment, name]) => experimentCommands(experiment, name, handlers)),
    ...choices.theme.map((theme) =>
      action(`theme ${theme}`, t.theme(looks[theme]), () => handlers.choose('theme', theme), t.look),
    ),
    ...choices.density.map((density) =>
      action(
        `density ${density}`,
        t.density(densities[density]),
        () => handlers.choose('density', density),
        t.look,
      ),
    ),
    ...(Object.keys(languages) as Language[]).map((one) =>
      action(`language ${one}`, t.language(languages[one]), () => handlers.speak(one), t.look),
    ),
    action('copy-page', t.copyPage, handlers.copyPage),
    action('shortcuts', t.shortcuts, handlers.showShortcuts),
    action('log-out', words.logOut, handlers.logOut),
  ]
}

/** Pages are found by their English names too, which are in their addresses. */
const pageCommand = (page: PlainPage): Command => ({
  key: page,
  title: pages[page],
  kind: t.page,
  also: `${page} ${sectionTitles[sectionOf(page) ?? 'account']}`,
  does: { go: href(page) },
})

const action = (key: string, title: string, run: () => void, kind: string = t.action): Command => ({
  key,
  title,
  kind,
  also: key,
  does: { run },
})

/** The target page asks for confirmation before it acts. */
function nodeCommands({ id, name, cordon }: Node, { may }: CommandHandlers): Command[] {
  const to = (verb: 'drain' | 'change'): Command => ({
    key: `${verb} ${id}`,
    title: t[verb](name),
    kind: t.action,
    also: verb,
    does: { go: href('node', { name }, { do: verb }) },
  })
  const open = { key: id, title: name, kind: words.node, does: { go: href('node', { name }) } }
  return [
    open,
    ...(may('nodes.drain') && !cordon?.drain ? [to('drain')] : []),
    ...(may('nodes.edit') ? [to('change')] : []),
  ]
}

/** Adds the owner and submission time to experiments that share a name. */
function titled(experiments: readonly ExperimentSummary[]): [experiment: ExperimentSummary, title: string][] {
  const counts = new Map<string, number>()
  for (const { name } of experiments) counts.set(name, (counts.get(name) ?? 0) + 1)
  const now = Date.now()
  return experiments.map((experiment) => {
    const { name, owner, created_at } = experiment
    return [experiment, counts.get(name) === 1 ? name : `${name} (${owner}, ${localTime(created_at, now)})`]
  })
}

function experimentCommands(
  experiment: ExperimentSummary,
  name: string,
  handlers: CommandHandlers,
): Command[] {
  const { id } = experiment
  const to = (title: string, query: Record<string, string>, also: string): Command => ({
    key: `${also} ${id}`,
    title,
    kind: t.action,
    also: `${also} ${id}`,
    does: { go: href('experiment', { id }, query) },
  })
  const open = {
    key: id,
    title: name,
    kind: words.experiment,
    also: id,
    does: { go: href('experiment', { id }) },
  }
  const clone = {
    ...to(t.clone(name), {}, 'clone/rerun/resume'),
    does: { go: href('newExperiment', undefined, { from: id }) },
  }
  return [
    open,
    to(t.log(name), { tab: 'log' }, 'log'),
    ...(handlers.may('experiments.create') ? [clone] : []),
    ...(canStop(handlers, experiment) ? [to(t.stop(name), { do: 'stop' }, 'stop')] : []),
    ...(canDelete(handlers, experiment) ? [to(t.delete(name), { do: 'delete' }, 'delete')] : []),
  ]
}
