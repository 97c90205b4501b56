import type { Sharing } from '../../../contract/api/sharing.ts'
import { t } from '../../messages/sharing.ts'

export type Share = Sharing['shares'][number]

/** With one more; whoever is in it already has the new level from now on. */
export const withShare = (shares: readonly Share[], added: Share): Share[] => [
  ...shares.filter((share) => share.with !== added.with),
  added,
]

export const withoutShare = (shares: readonly Share[], who: string): Share[] =>
  shares.filter((share) => share.with !== who)

/** `ana` of user:ana, `team vision` of team:vision. */
export const named = (who: string): string =>
  who.startsWith('team:') ? t.team(who.slice(5)) : who.replace(/^user:/, '')

/** Who besides its owner has to do with it, in a line. */
export function sharingText({ visibility, shares }: Sharing, team: string | null): string {
  const seen = { private: '', team: team === null ? '' : t.team(team), everyone: t.everyone }[visibility]
  return [seen, ...shares.map((share) => named(share.with))].filter(Boolean).join(', ') || t.notShared
}
