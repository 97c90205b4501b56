import { Map as ImmutableMap } from 'immutable'
import { expect, test } from 'vitest'
import { emptyState } from '../core/transaction.ts'
import { nominalParts } from './storage.ts'

test('the size of the trash does not depend on the order of its table', () => {
  const rows = [1, 2].map(
    (stored) => [`trash-${stored}`, { owner: 'ana', trees: [{ sha256: 'd1', stored }] } as never] as const,
  )
  for (const order of [rows, rows.toReversed()])
    expect(nominalParts({ ...emptyState, trash: ImmutableMap(order) }, 'ana').trash).toBe(2)
})
