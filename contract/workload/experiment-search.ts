import { wordSearch } from '../grammar/word-search.ts'

/** What an experiment is found by. */
export interface Searched {
  readonly id: string
  readonly name: string
  readonly owner: string
  readonly spec: { readonly tags: readonly string[] }
  /** What people noted about it since. */
  readonly tags?: Readonly<Record<string, string>>
}

/** All its tags: those it was submitted with, and what people set since as KEY=VALUE. */
export const tagsOf = ({ spec, tags = {} }: Pick<Searched, 'spec' | 'tags'>): readonly string[] => [
  ...spec.tags,
  ...Object.entries(tags).map(([key, value]) => `${key}=${value}`),
]

/** Does every word of `text` stand in its name, id, owner or tags, case ignored? A text without words finds all. */
export function experimentSearch(text: string): (experiment: Searched) => boolean {
  const found = wordSearch(text)
  return (experiment) => found(experiment.name, experiment.id, experiment.owner, ...tagsOf(experiment))
}
