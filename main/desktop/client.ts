import { type Client, createClient, type Send } from '../../contract/api/client.ts'
import { Transport, type TransportOptions } from '../../client/transport.ts'

const hints = { untrusted: 'If the cluster was recreated, add the connection again.' }

/** The console's banner says when responses may be stale. */
export const openTransport = (options: TransportOptions): Transport =>
  new Transport({ ...options, hints, onStale: () => undefined })

/** Sends the app's own requests. The token is separate, because a transport outlives a login. */
export const sendOf =
  (transport: Transport, token?: string): Send =>
  (path, init) => {
    const login = token ? { authorization: `Bearer ${token}` } : {}
    return transport.send(path, {
      ...init,
      headers: { ...(init.headers as Record<string, string>), ...login },
    })
  }

export const clientOf = (transport: Transport, token?: string): Client =>
  createClient(sendOf(transport, token))

/** Runs `job` on a connection of its own, and closes that connection afterwards. */
export function withClient<T>(options: TransportOptions, job: (client: Client) => Promise<T>): Promise<T> {
  const transport = openTransport(options)
  return job(createClient(transport.send)).finally(() => transport.close())
}
