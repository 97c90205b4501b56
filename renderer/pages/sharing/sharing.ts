import type { Sharing } from '../../../contract/api/sharing.ts'
import { t } from '../../messages/sharing.ts'

export type Share = Sharing['shares'][number]

/** Adds a share, or replaces the access level of an existing one. */
export const withShare = (shares: readonly Share[], added: Share): Share[] => [
  ...shares.filter((share) => share.with !== added.with),
  added,
]

export const withoutShare = (shares: readonly Share[], who: string): Share[] =>
  shares.filter((share) => share.with !== who)

/** Formats a subject: `user:ana` as `ana`, and `team:vision` as `team vision`. */
export const named = (who: string): string =>
  who.startsWith('team:') ? t.team(who.slice(5)) : who.replace(/^user:/, '')

/** Summarises who has access, apart from the owner. */
export function sharingText({ visibility, shares }: Sharing, team: string | null): string {
  const seen = { private: '', team: team === null ? '' : t.team(team), everyone: t.everyone }[visibility]
  return [seen, ...shares.map((share) => named(share.with))].filter(Boolean).join(', ') || t.notShared
}
