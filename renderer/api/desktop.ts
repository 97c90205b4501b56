import type { ChannelName } from '../../main/bridge/names.ts'
import type { DesktopApi, In, Out } from '../../main/bridge/contract.ts'
import { type ProblemCode, ProblemError, problems } from '../../contract/api/problem.ts'

declare global {
  interface Window {
    /** What the desktop app offers; a browser has none of it. */
    readonly desktop?: DesktopApi
  }
}

export const inDesktop = (): boolean => window.desktop !== undefined

/** Asks the desktop app. Throws ProblemError, as the cluster's API does. */
export async function askDesktop<K extends ChannelName>(channel: K, argument: In<K>): Promise<Out<K>> {
  const answer = await window.desktop?.[channel](argument)
  if (answer?.ok) return answer.value
  const { code = '', message, hint } = answer?.error ?? {}
  const known = code in problems ? (code as ProblemCode) : 'internal'
  throw new ProblemError(known, message, hint === undefined ? {} : { hint })
}
