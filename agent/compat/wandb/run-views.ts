// A run with its history, files and artifacts, for `wandb.Api()`.
import { z } from 'zod'
import { parseJson } from '../../../contract/grammar/json.ts'
import { checkJsonSize } from '../../../contract/api/untrusted-json.ts'
import { allProjects } from '../../state/tracking/projects.ts'
import type { HistoryQuery } from '../../tracking/wandb/history.ts'
import type { WandbRun } from '../../tracking/wandb/runs.ts'
import { parse } from '../mlflow/route.ts'
import { artifactOf } from './artifact-store.ts'
import { artifactView } from './artifact-views.ts'
import type { QueryContext } from './context.ts'

const orDefault = <T>(schema: z.ZodType<T>, fallback: T) =>
  schema.nullish().transform((value) => value ?? fallback)

/** Clients go on to the next page, so a page can be shorter than they ask. */
export const Page = z.object({
  first: orDefault(z.int().min(1), 50).transform((first) => Math.min(first, 500)),
  after: orDefault(z.string().max(5000), ''),
})
const FilePage = Page.extend({
  names: orDefault(z.array(z.string().max(1024)).max(500), []),
  pattern: orDefault(z.string().max(200), '%'),
})
const Range = z.object({
  samples: orDefault(z.number().min(1), 500),
  minStep: orDefault(z.number(), -Infinity),
  maxStep: orDefault(z.number(), Infinity),
  keys: z.array(z.string().max(500)).optional(),
})
const Specs = z.object({ specs: z.tuple([z.string()]) })
/** Some clients add `_step` to the keys once more for each page. */
const maxKeys = 25_000

export const connectionOf = <T>(edges: { node: T; cursor: string | null }[], hasNextPage: boolean) => ({
  edges,
  pageInfo: { endCursor: edges.at(-1)?.cursor, hasNextPage },
})

export const userView = (name: string) => ({ id: name, name, username: name, entity: name })

/** MLflow accepts times that no date can hold. These become undefined. */
const timeText = (ms: number) => (new Date(ms).toJSON() as string | null)?.replace(/\.\d+/, '')

/** Returns the resolvers of a run that the caller may read. */
export function runView(context: QueryContext, run: WandbRun) {
  const history = async (given: unknown, options: Pick<HistoryQuery, 'format' | 'isSystem'>) => {
    const { samples, minStep: from, maxStep, keys } = parse(Range, given)
    // With keys, client 0.32 names the last step of a page. Older clients name the step after it.
    const to = maxStep + Number(options.format === 'json' && samples === maxStep - from + 1)
    const rows = await context.runQueries.read(context.caller.user, 'wandbHistory', run.id, {
      ...options,
      from,
      to,
      keys: keys?.length ? [...new Set(keys)] : undefined,
      // This is a page of `scan_history`, which must also have all rows of a repeated step.
      samples: samples >= to - from ? Infinity : Math.floor(samples),
    })
    return context.embed(rows)
  }
  return {
    ...run,
    createdAt: timeText(run.createdAt),
    heartbeatAt: timeText(run.heartbeatAt),
    readOnly: true,
    stopped: false,
    user: userView(run.username),
    historyKeys: () => context.embed(run.historyKeys),
    history: (range: unknown) => history(range, { format: 'strings' }),
    events: (range: unknown) => history(range, { format: 'strings', isSystem: true }),
    sampledHistory(given: unknown) {
      const [spec] = parse(Specs, given).specs
      checkJsonSize(spec, maxKeys)
      return [history(parseJson(spec), { format: context.readsNaN ? 'python' : 'json' })]
    },
    // Newer clients ask for the history from the first step that is in no Parquet file.
    parquetHistory: { parquetUrls: [], liveData: [{ _step: 0 }] },
    files: (page: unknown) => filesOf(context, run, parse(FilePage, page)),
    outputArtifacts: (page: unknown) => artifactsOf(context, run, parse(Page, page)),
  }
}

async function filesOf(
  { runQueries, caller, links }: QueryContext,
  run: WandbRun,
  page: z.output<typeof FilePage>,
) {
  const limit = page.names.length || page.first
  const found = await runQueries.read(caller.user, 'wandbFiles', run.id, { ...page, limit: limit + 1 })
  const sizes = new Map(found.slice(0, limit).map(({ path, bytes }) => [path, bytes]))
  const edges = (page.names.length ? page.names : [...sizes.keys()]).map((name) => {
    const url = links.download(run.id, name)
    // Clients expect an entry for a missing file too, and know it by this digest.
    const md5 = sizes.has(name) ? null : '0'
    return {
      cursor: name,
      node: { id: `${run.id}/${name}`, name, url, directUrl: url, md5, sizeBytes: sizes.get(name) ?? 0 },
    }
  })
  return connectionOf(edges, found.length > limit)
}

async function artifactsOf(context: QueryContext, run: WandbRun, { first, after }: z.output<typeof Page>) {
  const { runs, total, next_page_token } = await context.runQueries.searchIn(
    context.caller,
    allProjects(context.deps.tracking.state()).filter(({ status }) => status.number === run.projectId),
    {
      kind: 'artifact',
      view: 'active',
      filter: [
        { kind: 'attribute', key: 'source_run_id', operator: '=', value: run.id },
        { kind: 'attribute', key: 'status', operator: '=', value: 'READY' },
      ],
      order: [{ kind: 'attribute', key: 'start_time', descending: false }],
      limit: Math.min(first, 20),
      page_token: after || undefined,
    },
  )
  const edges = runs.map((row) => ({ node: artifactView(context, artifactOf(row)), cursor: next_page_token }))
  return { ...connectionOf(edges, !!next_page_token), totalCount: total }
}
