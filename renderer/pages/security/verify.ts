import { AuditRecord, auditText, chainFault } from '../../../contract/api/audit.ts'
import { auditLog } from '../../messages/security.ts'

export interface Verified {
  readonly records: number
  /** The hash of the last valid record. */
  readonly sha256: string
  /** The first error. All records before it are valid. */
  readonly fault?: string
}

/** Verifies the hash chain of an audit log export. Calls `progress` after every 500 records. */
export async function verifyExport(
  body: ReadableStream<Uint8Array>,
  progress: (records: number) => void,
): Promise<Verified> {
  let last: AuditRecord | undefined
  let records = 0
  for await (const line of linesOf(body)) {
    const record = read(line)
    if (!record) return { ...ended(records, last), fault: auditLog.noRecord(records + 1) }
    const digest = await sha256(auditText(record))
    const fault = chainFault(record, last, () => digest)
    if (fault !== undefined) return { ...ended(records, last), fault }
    last = record
    if (++records % 500 === 0) progress(records)
  }
  return ended(records, last)
}

const ended = (records: number, last: AuditRecord | undefined): Verified => ({
  records,
  sha256: last?.sha256 ?? '–',
})

async function sha256(text: string): Promise<string> {
  const digest = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(text))
  return Array.from(new Uint8Array(digest), (byte) => byte.toString(16).padStart(2, '0')).join('')
}

async function* linesOf(body: ReadableStream<Uint8Array>): AsyncGenerator<string> {
  const reader = body.pipeThrough(new TextDecoderStream() as TransformStream<Uint8Array, string>).getReader()
  let rest = ''
  for (;;) {
    const { done, value = '' } = await reader.read()
    const lines = (rest + value).split('\n')
    rest = lines.pop() ?? ''
    yield* lines.filter((line) => line !== '')
    if (done) break
  }
  if (rest) yield rest
}

function read(line: string): AuditRecord | undefined {
  try {
    return AuditRecord.safeParse(JSON.parse(line)).data
  } catch {
    return undefined
  }
}
