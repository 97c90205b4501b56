import { type Command, InvalidArgumentError } from 'commander'
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { open } from 'node:fs/promises'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { counted } from '../../../contract/grammar/counted.ts'
import { AuditRecord, chainFault } from '../../../contract/api/audit.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, properties, table } from '../../output/table.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { integerOption } from '../options.ts'
import { collect } from '../pages.ts'

interface ListOptions extends CommonOptions {
  actor?: string
  action?: string
  object?: string
  refused?: boolean
  from?: string
  to?: string
  limit: number
}

const timeOption = (text: string): string => {
  const time = Date.parse(text)
  if (Number.isFinite(time)) return new Date(time).toISOString()
  throw new InvalidArgumentError(
    'expected a time such as 2026-01-31T12:00:00Z, or a date such as 2026-01-31.',
  )
}

export function auditVerbs(parent: Command, tool: Tool): void {
  const audit = parent.command('audit').description('View, export and verify the audit log')
  listVerb(audit, tool)
  exportVerb(audit, tool)
  verifyVerb(audit, tool)
}

const withFilters = (command: Command) =>
  command
    .option('--actor <name>', 'Filter by actor: a user name or task:ID')
    .option('--action <action>', 'Filter by action, such as experiment.delete, "experiment." or delete')
    .option('--object <object>', 'Filter by object, such as user/ana, or by a part of its name or ID')
    .option('--refused', 'Only refused requests')
    .option('--from <time>', 'Only records from this time or date, such as 2026-01-31', timeOption)
    .option('--to <time>', 'Only records up to this time or date', timeOption)

function filterOf({ actor, action, object, from, to, refused }: Omit<ListOptions, 'limit'>) {
  const given = { actor, action, object, from, to, decision: refused ? 'refused' : undefined }
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined))
}

function listVerb(audit: Command, tool: Tool): void {
  withFilters(verb(audit, 'list', 'List audit records, newest first'))
    .option('--limit <n>', 'Maximum number of records', integerOption(1, 100_000), 50)
    .action((options: ListOptions) =>
      connected(tool, options, async ({ client }) => {
        const found = await collect(
          (page) => client.call('audit.list', { query: { ...page, ...filterOf(options) } }),
          options.limit,
        )
        print(tool.terminal, options.output, found, () => table(columns, found.items))
        if (found.next_page_token) tool.terminal.err('More records exist. Increase --limit to see them.\n')
      }),
    )
}

const columns: Column<AuditRecord>[] = [
  { title: 'SEQ', cell: ({ seq }) => String(seq) },
  { title: 'TIME', cell: ({ at }) => at.slice(0, 19) + 'Z' },
  { title: 'ACTOR', cell: ({ actor }) => plain(actor) },
  { title: 'ADDRESS', cell: ({ address }) => plain(address ?? '-') },
  { title: 'ACTION', cell: ({ action }) => plain(action) },
  {
    title: 'OBJECT',
    cell: ({ object: { kind, id }, name }) =>
      plain((id === null ? kind : `${kind}/${id}`) + (name ? ` (${name})` : '')),
  },
  {
    title: 'RESULT',
    cell: ({ decision, code, count }) =>
      `${decision}${code ? `: ${plain(code)}` : ''}${count > 1 ? ` (${count} times)` : ''}`,
  },
]

function exportVerb(audit: Command, tool: Tool): void {
  withFilters(verb(audit, 'export', 'Export the audit log as JSON Lines'))
    .argument('[file]', 'File to create (default: stdout)')
    .option(
      '--after <seq>',
      'Export only records after this sequence number',
      integerOption(0, Number.MAX_SAFE_INTEGER),
      0,
    )
    .action((file: string | undefined, options: Omit<ListOptions, 'limit'> & { after: number }) =>
      connected(tool, options, async ({ client }) => {
        const filter = filterOf(options)
        const { body } = await client.raw('audit.export', { query: { ...filter, after: options.after } })
        const chunks = (body ?? []) as AsyncIterable<Uint8Array>
        if (file === undefined) {
          const text = new TextDecoder()
          for await (const chunk of chunks) tool.terminal.out(text.decode(chunk, { stream: true }))
          return
        }
        const target = await open(path.resolve(tool.terminal.cwd, file), 'wx', 0o600).catch(
          (error: Error) => {
            throw new UsageError(`Cannot create ${file}: ${error.message}.`)
          },
        )
        try {
          for await (const chunk of chunks) await target.write(chunk)
          await target.sync()
        } finally {
          await target.close()
        }
        const check = Object.keys(filter).length
          ? 'A filtered export cannot be verified.'
          : `To verify it, run: submarine admin audit verify ${file}`
        tool.terminal.err(`Exported to ${file}. ${check}\n`)
      }),
    )
}

function verifyVerb(audit: Command, tool: Tool): void {
  verb(audit, 'verify', 'Verify that an audit log is complete and unmodified')
    .argument('[file]', "Exported audit log (default: the cluster's current log)")
    .action((file: string | undefined, options: CommonOptions) => {
      const { terminal } = tool
      const printResult = (found: Verified) =>
        print(terminal, options.output, found, () =>
          properties([
            [
              'records',
              `${counted(found.records, 'record')}, ${found.first} to ${found.last}, hash chain verified`,
            ],
            ['last digest', found.sha256 ?? '-'],
          ]),
        )
      if (file !== undefined)
        return verify(createReadStream(path.resolve(terminal.cwd, file))).then(printResult)
      return connected(tool, options, async ({ client }) => {
        const { body } = await client.raw('audit.export', {})
        printResult(await verify(Readable.from((body ?? []) as AsyncIterable<Uint8Array>)))
      })
    })
}

interface Verified {
  records: number
  first: number
  last: number
  /** The digest of the last record. A later export has the same digest for that record. */
  sha256: string | null
}

const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex')

/** Throws ProblemError `conflict` that names the first record that is not right. */
async function verify(source: Readable): Promise<Verified> {
  let last: AuditRecord | undefined
  let first = 0
  let records = 0
  for await (const line of createInterface({ input: source, crlfDelay: Infinity })) {
    if (line === '') continue
    records++
    const record = read(line)
    const fault = record ? chainFault(record, last, sha256) : `line ${records} is not an audit record`
    if (!record || fault !== undefined)
      throw new ProblemError('conflict', `Audit log verification failed: ${fault}.`, {
        hint: 'All earlier records are valid. Compare the log with an older export, or with an export from another agent.',
      })
    if (records === 1) first = record.seq
    last = record
  }
  return { records, first, last: last?.seq ?? 0, sha256: last?.sha256 ?? null }
}

function read(line: string): AuditRecord | undefined {
  try {
    return AuditRecord.safeParse(JSON.parse(line)).data
  } catch {
    return undefined
  }
}
