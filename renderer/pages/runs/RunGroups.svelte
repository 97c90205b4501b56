<script lang="ts">
  import type { RunGroup } from '../../../contract/tracking/groups.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/runs.ts'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import { figure, figuresFor } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import { byRelevance, maxFields, titleOf } from './fields.ts'

  /** `project` is OWNER/NAME, and `by` has the fields whose values are equal in a group. */
  const { project, filter, by }: { project: string; filter: string; by: string[] } = $props()
  const { api } = getConsole()
  const body = $derived({ projects: [project], filter, group_by: by })
  const found = new Reading(() => api.call('runs.groups', { body }))
  const request = $derived(by.length && JSON.stringify(body))
  $effect(() => (request ? poll(found, 10_000) : undefined))

  const groups = $derived(found.value?.items ?? [])
  const keys = $derived(byRelevance([...new Set(groups.flatMap(({ metrics }) => Object.keys(metrics)))]))

  const means = $derived(
    new Map(
      keys
        .slice(0, maxFields)
        .map((key) => [key, figuresFor(groups.map(({ metrics }) => metrics[key]?.mean))]),
    ),
  )

  function statisticsOf({ metrics, finished }: RunGroup, key: string): string | undefined {
    const { count = 0, mean, std } = metrics[key] ?? {}
    if (!count) return undefined
    return (
      (means.get(key) ?? figure)(mean) +
      (count > 1 ? ` ± ${figure(std)}` : '') +
      (count < finished ? ` (n=${count})` : '')
    )
  }
  const notesOf = ({ unfinished, unsure, code_versions, metrics }: RunGroup) =>
    [
      unfinished && t.unfinishedLeftOut(unfinished),
      ...Object.entries(metrics).map(([key, { not_finite }]) => not_finite && t.notFinite(not_finite, key)),
      unsure && t.mayCountTwice(unsure),
      code_versions > 1 && t.codeVersions(code_versions),
    ]
      .filter(Boolean)
      .join(' ')
  const columns = $derived<Column<RunGroup>[]>([
    ...by.map((key, at) => ({ key, title: titleOf(key), text: ({ values }: RunGroup) => values[at] })),
    { key: 'runs', title: t.runs, text: ({ finished }) => finished, end: true },
    ...keys.slice(0, maxFields).map((key) => ({
      key: `metrics.${key}`,
      title: key,
      text: (group: RunGroup) => statisticsOf(group, key),
      by: ({ metrics }: RunGroup) => metrics[key]?.mean ?? null,
      end: true,
    })),
    ...(groups.some(notesOf) ? [{ key: 'notes', title: t.notes, text: notesOf }] : []),
  ])
</script>

{#if by.length && found.problem}<ProblemView problem={found.problem} />{:else}
  <Card flush>
    {#if !by.length}<EmptyState title={t.chooseGroups} />
    {:else if !found.value}<Loading />
    {:else if !groups.length}<EmptyState title={t.noMatch} />
    {:else}
      <Table label={t.groups} rows={groups} {columns} key={({ values }) => JSON.stringify(values)} />
      <div class="sheet-more">
        {t.groupsHint}
        {#if keys.length > maxFields}{t.moreMetrics(keys.length - maxFields)}{/if}
      </div>
    {/if}
  </Card>
{/if}
