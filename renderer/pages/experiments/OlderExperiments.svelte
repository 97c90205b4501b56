<script lang="ts">
  import { untrack } from 'svelte'
  import type { ExperimentSummary } from '../../../contract/api/objects.ts'
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/experiments.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import ExperimentTable from './ExperimentTable.svelte'
  import { type Filter, queryOf, shows } from './experiments.ts'

  /** Loads, on request, the experiments that are too old for the live list. */
  const { text, filter, owner = '' }: { text: string; filter: Filter; owner?: string | undefined } = $props()
  const { api, cluster } = getConsole()
  let found = $state.raw<readonly ExperimentSummary[]>([])
  /** The next page token, or undefined after the last page. */
  let next = $state<string>()
  let busy = $state(false)
  let problem = $state.raw<ProblemError>()
  let turn = 0

  $effect(() => {
    void [text, filter, owner]
    const from = cluster.older
    untrack(() => {
      turn++
      found = []
      busy = false
      problem = undefined
      next = from
    })
    // Cancel the search in progress when the user leaves the page.
    return () => void turn++
  })

  /** Loads pages until one has a matching experiment. */
  async function look() {
    const mine = ++turn
    busy = true
    problem = undefined
    try {
      for (let more: ExperimentSummary[] = []; next && !more.length;) {
        const query = {
          page_size: 200,
          page_token: next,
          top_level: '1' as const,
          ...queryOf(filter),
          ...(text.trim() ? { search: text } : {}),
          ...(owner ? { owner } : {}),
        }
        const value = await api.call('experiments.list', { query })
        if (mine !== turn) return
        const today = new Date().setHours(0, 0, 0, 0)
        more = value.items.filter((one) => shows(filter, one, today))
        found = [...found, ...more]
        next = value.next_page_token ?? undefined
      }
    } catch (error) {
      if (mine === turn) problem = problemFrom(error)
    }
    if (mine === turn) busy = false
  }
</script>

{#if cluster.older}
  {#if found.length}<Card title={t.older} flush><ExperimentTable label={t.older} rows={found} /></Card>{/if}
  {#if problem}<ProblemView {problem} />{/if}
  <p role="status">
    {t.listed(cluster.experiments.filter(({ parent }) => !parent).length)}
    {#if next}<Button small {busy} onclick={() => void look()}>{text ? t.searchOlder : t.showOlder}</Button>
    {:else}{t.noneOlder}{/if}
  </p>
{/if}

<style>
  p {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.5rem 0.75rem;
    margin-block: 0.75rem;
    color: var(--text-3);
  }
</style>
