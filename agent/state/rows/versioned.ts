/** What every row carries: the raft index of its last change, its version for ETags and watches. */
export interface Versioned {
  readonly resource_version: number
}
