import type { UserActor } from '../../contract/index.ts'
import type { EndpointRow } from '../state/endpoints.ts'

/** Applies rate limits to the gateway's requests, and records their number, latency and tokens. */
export interface Meter {
  /** Called once per authorized request. Throws RateLimited. `requestBytes` is the size of its body, or 0 for a file upload. */
  begin(actor: UserActor, endpoint: EndpointRow, requestBytes: number, path: string): MeteredRequest
}

export interface MeteredRequest {
  /** Called when the replica's response headers have arrived. */
  response(status: number, contentType: string | undefined): void
  /** Called with each chunk of the replica's response body, after it was passed on. */
  data(chunk: Buffer): void
  /** Called exactly once, with the status that the client got, or 499 if it disconnected first. */
  end(status: number): void
}
