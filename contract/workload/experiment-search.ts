import { wordSearch } from '../grammar/word-search.ts'

/** The searchable fields of an experiment. */
export interface Searched {
  readonly id: string
  readonly name: string
  readonly owner: string
  readonly spec: { readonly tags: readonly string[] }
  /** Tags that were set after submission. */
  readonly tags?: Readonly<Record<string, string>>
}

/** Returns the spec's tags, and the tags set later as KEY=VALUE. */
export const tagsOf = ({ spec, tags = {} }: Pick<Searched, 'spec' | 'tags'>): readonly string[] => [
  ...spec.tags,
  ...Object.entries(tags).map(([key, value]) => `${key}=${value}`),
]

/** Returns the text in which a search looks for its words, in lower case. */
export const searchTextOf = (experiment: Searched): string =>
  [experiment.name, experiment.id, experiment.owner, ...tagsOf(experiment)].join('\n').toLowerCase()

/** Returns a case-insensitive search over an experiment's name, ID, owner and tags. Every word must match. */
export function experimentSearch(text: string): (experiment: Searched) => boolean {
  const found = wordSearch(text)
  return (experiment) => found(searchTextOf(experiment))
}
