import type { ChannelName } from '../../main/bridge/names.ts'
import type { DesktopApi, In, Out } from '../../main/bridge/contract.ts'
import { type ProblemCode, ProblemError, problems } from '../../contract/api/problem.ts'

declare global {
  interface Window {
    /** The desktop app's bridge. Undefined in a browser. */
    readonly desktop?: DesktopApi
  }
}

export const inDesktop = (): boolean => window.desktop !== undefined

/** Calls the desktop app's main process. Throws ProblemError, like the cluster API. */
export async function askDesktop<K extends ChannelName>(channel: K, argument: In<K>): Promise<Out<K>> {
  const answer = await window.desktop?.[channel](argument)
  if (answer?.ok) return answer.value
  const { code = '', message, hint } = answer?.error ?? {}
  const known = code in problems ? (code as ProblemCode) : 'internal'
  throw new ProblemError(known, message, hint === undefined ? {} : { hint })
}
