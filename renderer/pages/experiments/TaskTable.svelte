<script lang="ts">
  import ShieldOff from '@lucide/svelte/icons/shield-off'
  import Unplug from '@lucide/svelte/icons/unplug'
  import type { Task } from '../../../contract/api/objects.ts'
  import { shownState, taskName } from '../../../contract/workload/tasks.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/tasks.ts'
  import { parts } from '../../messages/queue.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Duration from '../../ui/Duration.svelte'
  import { bytes, cores, unknown } from '../../ui/format.ts'
  import RichText from '../../ui/RichText.svelte'
  import Status from '../../ui/Status.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import { explainExit } from './explain.ts'
  import { gpusOfTask } from './experiments.ts'
  import OomBadge from './OomBadge.svelte'
  import { localized } from '../../messages/localized.ts'

  interface Props {
    tasks: readonly Task[]
    /** Shows the workloads' names instead of the node column, for a node's page. */
    nameOf?: (workload: string) => string | undefined
  }
  const { tasks, nameOf }: Props = $props()
  const { cluster } = getConsole()
  const all: Column<Task>[] = [
    { key: 'task', title: t.task, text: (task) => taskName(task) },
    { key: 'rank', title: t.rank, text: (task) => task.rank ?? unknown },
    { key: 'experiment', title: parts.workload, cell: experiment },
    { key: 'state', title: words.state, cell: state },
    { key: 'node', title: words.node, cell: node },
    { key: 'gpus', title: t.gpus, cell: gpus },
    { key: 'runtime', title: t.runtime, cell: runtime },
    { key: 'takes', title: t.resources, cell: takes, wideOnly: true },
    { key: 'attempt', title: t.attempt, text: (task) => task.attempt || unknown, end: true },
    { key: 'exit', title: t.exitCode, cell: exit, end: true },
    { key: 'duration', title: t.duration, cell: ran, end: true },
  ]
  const left = $derived([
    ...(nameOf ? ['node', 'exit'] : ['experiment']),
    ...(tasks.some((task) => task.rank !== undefined) ? [] : ['rank']),
    ...(tasks.some((task) => task.gpus.length) ? [] : ['gpus']),
  ])
  const columns = $derived(all.filter(({ key }) => !left.includes(key)))
</script>

{#snippet experiment(task: Task)}
  <a href={href('experiment', { id: task.workload })}>{nameOf?.(task.workload) ?? task.workload}</a>
{/snippet}
{#snippet state(task: Task)}<span title={task.reason && localized(task.reason)}>
    <Status state={shownState(task)} />
  </span>
  <OomBadge of={task} />{/snippet}
{#snippet node(task: Task)}
  {#if task.cluster}{task.cluster}{:else if task.node}<a
      href={href('node', { name: cluster.nodeName(task.node) ?? task.node })}
    >
      {cluster.nodeName(task.node)}
    </a>
    {#if task.node_unreachable_since}
      <Badge tone="bad" icon={Unplug} title={t.lastKnownState}>
        <RichText text={t.unreachableSince}>
          {#snippet time()}<Time at={task.node_unreachable_since} />{/snippet}
        </RichText>
      </Badge>
    {/if}
  {:else}{unknown}{/if}
{/snippet}
{#snippet gpus(task: Task)}
  {#each gpusOfTask(task, task.node ? cluster.node(task.node) : undefined) as { model, indices } (model)}
    <div>{indices.join(', ')} <small>{model}</small></div>
  {:else}{unknown}{/each}
{/snippet}
{#snippet runtime(task: Task)}
  <span class="runtime">
    {task.runtime ?? unknown}
    {#if task.isolation === 'none'}
      <Badge tone="warn" icon={ShieldOff} title={t.noIsolationWhy}>{t.noIsolation}</Badge>
    {/if}
  </span>
{/snippet}
{#snippet takes({ resources }: Task)}
  {cores(resources.cpu)} CPU, {bytes(resources.memory)}{resources.gpu ? `, ${resources.gpu} GPU` : ''}
{/snippet}
{#snippet exit(task: Task)}
  <span title={task.exit_code === null ? undefined : explainExit(task.exit_code)}>
    {task.exit_code ?? unknown}
  </span>
{/snippet}
{#snippet ran(task: Task)}<Duration from={task.started_at} to={task.finished_at} />{/snippet}

<Table label={t.tasks} rows={tasks} {columns} key={(task) => task.id} />

<style>
  .runtime {
    display: inline-flex;
    align-items: center;
    gap: 0.625rem;
  }
</style>
