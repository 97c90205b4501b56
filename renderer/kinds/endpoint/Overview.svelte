<script lang="ts">
  import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
  import { href, modelHref } from '../../app/routes.ts'
  import { t } from '../../messages/endpoints.ts'
  import { t as models } from '../../messages/models.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import { percent, unknown } from '../../ui/format.ts'
  import { sentence } from '../../ui/sentence.ts'
  import Table from '../../ui/Table.svelte'
  import Time from '../../ui/Time.svelte'
  import Warnings from '../../pages/experiments/Warnings.svelte'
  import Memory from './Memory.svelte'
  import State from './State.svelte'
  import Traffic from './Traffic.svelte'

  /** `rollBack` is absent for users without write access. */
  const { endpoint, rollBack }: { endpoint: Endpoint; rollBack?: (to: number) => Promise<void> } = $props()
  const { replicas, revisions } = $derived(endpoint)
  const replicaColumns = [
    { key: 'id', title: t.replica, cell: replica },
    { key: 'state', title: words.state, cell: replica },
    { key: 'revision', title: t.revision, cell: replica },
    { key: 'node', title: words.node, cell: replica },
    { key: 'created', title: words.created, cell: replica },
    { key: 'reason', title: t.reason, cell: replica, grow: true },
  ]
  const revisionColumns = [
    { key: 'revision', title: t.revision, cell: revision },
    { key: 'traffic', title: t.traffic, cell: revision },
    { key: 'model', title: models.model, cell: revision },
    { key: 'runtime', title: t.runtime, cell: revision, grow: true },
    { key: 'created', title: words.created, cell: revision },
    { key: 'actions', title: words.actions, cell: revision, quiet: true, end: true },
  ]
</script>

{#snippet replica(one: Endpoint['replicas'][number], key: string)}
  {#if key === 'id'}<code>{one.id}</code>
  {:else if key === 'state'}<State state={one.state} />
  {:else if key === 'revision'}{one.revision}
  {:else if key === 'node' && one.cluster}{one.cluster}
  {:else if key === 'node' && one.node}<a href={href('node', { name: one.node })}>{one.node}</a>
  {:else if key === 'created'}<Time at={one.created_at} relative />
  {:else if key === 'reason' && one.reason}<span class="whole">{sentence(one.reason)}</span>
  {:else}{unknown}{/if}
{/snippet}
{#snippet revision(one: Endpoint['revisions'][number], key: string)}
  {#if key === 'revision'}{one.revision}
  {:else if key === 'traffic'}{percent(one.traffic_percent)}
  {:else if key === 'model'}{#if one.model}<a href={modelHref(one.model)}>{one.model}</a>{:else}{unknown}{/if}
  {:else if key === 'runtime'}
    {one.runtime}<small>{one.image}</small>
    {#if one.failure}<div class="whole">{sentence(one.failure)}</div>{/if}
  {:else if key === 'created'}<Time at={one.created_at} relative />
  {:else if rollBack && one.revision !== endpoint.revision}
    {const title = $derived(t.rollBackTo(one.revision))}
    {const act = $derived(() => rollBack(one.revision))}
    <ConfirmButton kind="primary" verb={t.rollBack} label={title} {title} effect={t.rollBackEffect} {act} />
  {/if}
{/snippet}

<div class="stack">
  <Traffic id={endpoint.id} created={endpoint.created_at} />
  <Card title={t.replicas} flush>
    {#snippet aside()}{t.range(`${endpoint.min_replicas}–${endpoint.max_replicas}`)}{/snippet}
    <Table label={t.replicas} rows={replicas} columns={replicaColumns} key={(one) => one.id} />
  </Card>
  <Warnings warnings={revisions.find((one) => one.revision === endpoint.revision)?.warnings} />
  <Memory {endpoint} />
  <Card title={t.revisions} flush>
    <Table label={t.revisions} rows={revisions} columns={revisionColumns} key={(one) => `${one.revision}`} />
  </Card>
</div>
