/** Whose containers these are: several agents, even of several clusters, may share one engine. */
export interface Owner {
  readonly cluster: string
  readonly node: string
}
