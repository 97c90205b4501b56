/** `GET /tasks/ID/ports/N` on the gateway, with this `Upgrade` header, becomes a byte stream to the task's port. */
export const portForwardProtocol = 'submarine-port'

/** A port number, or `session` for the pages of a session, as plain HTTP. */
export type ForwardedPort = number | 'session'
