/** Every row has the Raft index of its last change, which is its version for ETags and watches. */
export interface Versioned {
  readonly resource_version: number
}
