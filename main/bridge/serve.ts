import { ProblemError } from '../../contract/api/problem.ts'
import { isConsole } from '../desktop/window-policy.ts'
import { type Answer, type BridgeError, channels, type In, type Out } from './contract.ts'
import { channelNames, type ChannelName } from './names.ts'

/** The part of Electron's ipcMain that the bridge needs. */
export interface IpcPort {
  handle(channel: string, listener: (event: IpcEvent, argument: unknown) => Promise<unknown>): void
}
export interface IpcEvent {
  /** null when the frame is gone already. */
  readonly senderFrame: { readonly url: string; readonly parent: unknown } | null
}

export type Handlers = { readonly [K in ChannelName]: (argument: In<K>) => Promise<Out<K>> }
/** The handlers of one channel group, such as `vault`. */
export type HandlersOf<G extends string> = Pick<Handlers, Extract<ChannelName, `${G}.${string}`>>

/** Serves all channels. It verifies the sender, validates the argument, and returns errors as values. */
export function serveBridge(ipc: IpcPort, handlers: Handlers): void {
  for (const name of channelNames)
    ipc.handle(name, async (event, argument) => answer(name, handlers, event, argument))
}

async function answer(
  name: ChannelName,
  handlers: Handlers,
  event: IpcEvent,
  argument: unknown,
): Promise<Answer<unknown>> {
  if (event.senderFrame?.parent !== null || !isConsole(event.senderFrame.url))
    return refuse('forbidden', 'Permission denied: only the console can make this request.')
  const parsed = channels[name].in.safeParse(argument)
  if (!parsed.success) {
    const [issue] = parsed.error.issues
    return refuse(
      'invalid_request',
      `${name}: ${issue?.path.join('.') || 'argument'}: ${issue?.message ?? 'invalid'}`,
    )
  }
  try {
    const handler = handlers[name] as (argument: unknown) => Promise<unknown>
    return { ok: true, value: await handler(parsed.data) }
  } catch (error) {
    return { ok: false, error: errorOf(error) }
  }
}

const refuse = (code: string, message: string): Answer<never> => ({
  ok: false,
  error: { code, message, hint: 'Reload the window.' },
})

const errorOf = (error: unknown): BridgeError =>
  error instanceof ProblemError
    ? { code: error.code, message: error.message, hint: error.hint }
    : {
        code: 'internal',
        message: error instanceof Error ? error.message : String(error),
        hint: 'Try again.',
      }
