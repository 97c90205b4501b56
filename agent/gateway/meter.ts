import type { UserActor } from '../../contract/index.ts'
import type { EndpointRow } from '../state/resources/endpoints.ts'
import type { Tokens } from './token-counter.ts'

/** Applies rate limits to the gateway's requests, and records their number, latency and tokens. */
export interface Meter {
  /** Called once per authorized request. Throws RateLimited. */
  begin(actor: UserActor, endpoint: EndpointRow, path: string): MeteredRequest
}

export interface MeteredRequest {
  /** Whether the tokens of a successful response are charged. */
  readonly countsTokens: boolean
  /** Called exactly once, with the status that the client got, or 499 if it disconnected first. */
  end(status: number, tokens?: Tokens): void
}
