<script lang="ts">
  import { onMount } from 'svelte'
  import ScrollText from '@lucide/svelte/icons/scroll-text'
  import type { AuditRecord } from '../../../contract/api/audit.ts'
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { auditLog as a, t } from '../../messages/security.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import { actorText, nameOf, objectText, queryOf, filterFromQuery } from './audit.ts'
  import AuditFilter from './AuditFilter.svelte'
  import AuditTools from './AuditTools.svelte'

  const { api, cluster, router } = getConsole()
  let records = $state.raw<readonly AuditRecord[]>()
  let next = $state<string | null>(null)
  let problem = $state.raw<ProblemError>()
  let busy = $state(false)
  let wanted = $state.raw(filterFromQuery((name) => router.query(name)))
  let turn = 0
  const columns: Column<AuditRecord>[] = [
    { key: 'at', title: words.time, cell: at },
    { key: 'who', title: a.actor, cell: who },
    { key: 'what', title: a.action, text: (one) => one.action },
    { key: 'object', title: a.object, cell: object, grow: true },
    { key: 'result', title: a.result, cell: result },
  ]

  /** An empty page can have a next page, so continue until there are records to show. */
  async function read(before: readonly AuditRecord[], from: string | null) {
    const mine = ++turn
    busy = true
    try {
      let found: readonly AuditRecord[] = []
      let token = from
      do {
        const query = { ...queryOf(wanted), page_size: 100, ...(token ? { page_token: token } : {}) }
        const page = await api.call('audit.list', { query })
        if (mine !== turn) return
        found = [...found, ...page.items]
        token = page.next_page_token
      } while (found.length === 0 && token !== null)
      records = [...before, ...found]
      next = token
      problem = undefined
    } catch (error) {
      if (mine === turn) problem = problemFrom(error)
    }
    if (mine === turn) busy = false
  }

  onMount(() => void read([], null))
</script>

{#snippet at(one: AuditRecord)}<Time at={one.at} />{/snippet}
{#snippet who(one: AuditRecord)}{actorText(one.actor, cluster)}{#if one.address}<small>
      {one.address}
    </small>{/if}{/snippet}
{#snippet object(one: AuditRecord)}
  {const name = $derived(one.name ?? nameOf(one, cluster))}
  <span title={one.message ?? undefined}>{name ?? objectText(one)}</span>{#if name}<small>
      {objectText(one)}
    </small>{/if}
{/snippet}
{#snippet result({ decision, code, count, message }: AuditRecord)}
  {#if decision === 'refused'}
    <Badge tone="bad" title={message ?? code ?? ''}>{a.refused}</Badge>
  {:else}<Badge tone="good">{a.allowed}</Badge>{/if}
  {#if count > 1}{a.times(count)}{/if}
{/snippet}

<AuditFilter
  change={(now) => {
    wanted = now
    void read([], null)
  }}
/>
<Card flush>
  {#if problem}<ProblemView {problem} />
  {:else if records?.length}
    <Table label={t.audit} rows={records} {columns} key={(one) => String(one.seq)} />
    {#if next !== null}
      <div class="foot">
        <Button {busy} onclick={() => void read(records ?? [], next)}>{a.older}</Button>
      </div>
    {/if}
  {:else if records}<EmptyState title={a.none} icon={ScrollText}>{a.hint}</EmptyState>
  {:else}<Loading />{/if}
</Card>
<AuditTools query={queryOf(wanted)} />

<style>
  .foot {
    padding: 0.75rem 1rem;
  }
  small {
    margin-inline-start: 0.375rem;
    color: var(--text-2);
  }
</style>
