<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t as experiments } from '../../messages/experiments.ts'
  import { t } from '../../messages/queue.ts'
  import { words } from '../../messages/words.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Card from '../../ui/Card.svelte'
  import Duration from '../../ui/Duration.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import { canStop, stopAll, stopEffect } from '../experiments/actions.ts'
  import { type Idle, idleWork } from '../queue/queue.ts'

  const shell = getConsole()
  const rows = $derived(idleWork(shell.cluster.experiments))
  const columns: Column<Idle>[] = [
    { key: 'name', title: words.experiment, cell: name, link: true, grow: true },
    { key: 'owner', title: words.owner, cell: owner, by: ({ experiment }) => experiment.owner },
    { key: 'gpus', title: t.heldGpus, text: (row) => row.gpus, by: (row) => row.gpus, end: true },
    { key: 'since', title: t.idleFor, cell: since, by: (row) => -Date.parse(row.since), end: true },
    { key: 'do', title: experiments.stop, cell: stop, quiet: true, end: true },
  ]
</script>

{#snippet name({ experiment }: Idle)}{experiment.name}{/snippet}
{#snippet owner({ experiment }: Idle)}{experiment.owner}{/snippet}
{#snippet since(row: Idle)}<Duration from={row.since} to={null} />{/snippet}
{#snippet stop({ experiment }: Idle)}
  {#if canStop(shell.login, experiment)}
    {const title = $derived(experiments.stopOne(experiment.name))}
    <ConfirmButton
      verb={experiments.stop}
      label={title}
      {title}
      effect={stopEffect(experiment)}
      act={async () => void (await stopAll(shell, [experiment]))}
    />
  {/if}
{/snippet}

<Card title={t.idleNow} flush>
  {#if rows.length}
    <Table
      label={t.idleNow}
      {rows}
      {columns}
      key={({ experiment }) => experiment.id}
      href={({ experiment }) => href('experiment', { id: experiment.id })}
    />
  {:else}<p>{t.noIdleGpus}</p>{/if}
</Card>

<style>
  p {
    padding: 0.25rem 1rem 0.875rem;
    color: var(--text-3);
  }
</style>
