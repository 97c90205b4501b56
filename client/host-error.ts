import type { Message } from '../contract/messages/catalog.ts'
import { type HostErrorCode, message, render, verbatim } from '../contract/messages/hosts.ts'

export type { HostErrorCode }

/** The SSH host key that identifies a host. */
export interface HostKey {
  /** As in known_hosts: `10.0.0.5`, or `[10.0.0.5]:2222`. */
  readonly host: string
  /** Such as `ssh-ed25519`. */
  readonly algorithm: string
  /** As `ssh-keygen -l` prints it: `SHA256:…`. */
  readonly fingerprint: string
}

/** An expected failure on a host. `message` and `hint` are in English; `texts` can be rendered in any language. */
export class HostError extends Error {
  readonly code: HostErrorCode
  readonly hint: string
  readonly texts: { readonly message: Message; readonly hint: Message }
  /** The exact command that fixes or diagnoses the problem, if there is one. */
  readonly command: string | undefined
  /** With `host_key_unknown` and `host_key_changed`: the key that the host presented. */
  readonly hostKey: HostKey | undefined
  constructor(
    code: HostErrorCode,
    text: Message,
    more: { hint?: Message; command?: string; hostKey?: HostKey; cause?: unknown } = {},
  ) {
    super(render(text), { cause: more.cause })
    this.name = 'HostError'
    this.code = code
    this.texts = { message: text, hint: more.hint ?? message(code) }
    this.hint = render(this.texts.hint)
    this.command = more.command
    this.hostKey = more.hostKey
  }
}

/** Returns the message of anything that was thrown. */
export const messageOf = (error: unknown): Message =>
  error instanceof HostError
    ? error.texts.message
    : verbatim(error instanceof Error ? error.message : String(error))
