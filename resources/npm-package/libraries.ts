/** A part of this repository that is also an npm package. Paths are relative to the repository. */
export interface Library {
  readonly name: string
  readonly description: string
  readonly keywords: readonly string[]
  /** The directory that contains all of its modules. */
  readonly sources: string
  readonly entry: string
  readonly readme: string
  /** The supported versions of Node.js. */
  readonly node: string
  /** Their versions are those of the repository's package.json. */
  readonly dependencies: readonly string[]
}

export const libraries = {
  raft: {
    name: 'submarine-raft',
    description: 'Raft as a library: a pure core, a driver with group commit, and a log store on LevelDB.',
    keywords: ['raft', 'consensus', 'replication', 'linearizable', 'leveldb'],
    sources: 'raft',
    entry: 'raft/index.ts',
    readme: 'raft/README.md',
    node: '>=24',
    dependencies: ['level'],
  },
  client: {
    name: 'submarine-client',
    description: 'A typed client for the API of a Submarine cluster.',
    keywords: ['submarine', 'machine-learning', 'experiment-tracking'],
    sources: '.',
    entry: 'sdk/typescript/index.ts',
    readme: 'docs/guide/typescript-client.md',
    node: '>=22',
    dependencies: ['eventsource-parser', 'zod'],
  },
} as const satisfies Record<string, Library>
