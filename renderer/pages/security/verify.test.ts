import { createHash } from 'node:crypto'
import { expect, it } from 'vitest'
import { auditOrigin, type AuditRecord, auditText } from '../../../contract/api/audit.ts'
import { verifyExport } from './verify.ts'

function chain(length: number): AuditRecord[] {
  const all: AuditRecord[] = []
  for (let seq = 1; seq <= length; seq++) {
    const record = {
      seq,
      at: '2026-03-01T08:00:00.000Z',
      index: seq,
      actor: 'user:ana',
      token: null,
      address: null,
      request: null,
      action: 'experiment.create',
      object: { kind: 'experiment', id: `exp-${seq}` },
      decision: 'allowed' as const,
      code: null,
      message: 'ä – 文',
      text: { key: 'verbatim', args: { text: 'ä – 文' } },
      before: null,
      after: null,
      count: 1,
      previous: all.at(-1)?.sha256 ?? auditOrigin,
    }
    all.push({ ...record, sha256: createHash('sha256').update(auditText(record)).digest('hex') })
  }
  return all
}
const body = (lines: readonly string[]) => new Blob([lines.join('\n')]).stream()
const asLines = (records: readonly AuditRecord[]) => records.map((record) => JSON.stringify(record))

it('verifies an intact audit log and reports progress', async () => {
  const records = chain(1200)
  const progress: number[] = []
  const found = await verifyExport(body(asLines(records)), (count) => progress.push(count))
  expect(found).toEqual({ records: 1200, sha256: records.at(-1)?.sha256 })
  expect(progress).toEqual([500, 1000])
})

it('reports the first altered, missing or malformed audit record', async () => {
  const records = chain(5)
  const altered = records.map((record) => (record.seq === 3 ? { ...record, actor: 'user:ben' } : record))
  const fault = async (lines: readonly string[]) => (await verifyExport(body(lines), () => undefined)).fault
  expect(await fault(asLines(altered))).toBe('record 3 was altered')
  expect(await fault(asLines(records.filter(({ seq }) => seq !== 4)))).toBe('record 4 is missing')
  expect(await fault([...asLines(records), 'x'])).toBe('line 6 is not an audit record')
})
