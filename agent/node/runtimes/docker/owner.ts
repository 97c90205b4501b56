/** The agent that owns a container. Several agents, even of different clusters, may share one engine. */
export interface Owner {
  readonly cluster: string
  readonly node: string
}
