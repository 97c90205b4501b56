<script lang="ts">
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { type EarlierAttempt, earlierAttempts, mostEarlier } from '../../../contract/workload/tasks.ts'
  import { taskName } from '../../../contract/workload/tasks.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/tasks.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import Duration from '../../ui/Duration.svelte'
  import { unknown } from '../../ui/format.ts'
  import { sentence } from '../../ui/sentence.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'

  const { experiment }: { experiment: Experiment } = $props()
  const all = $derived(earlierAttempts(experiment.tasks))
  const title = $derived(
    all.length > mostEarlier ? t.lastAttempts(mostEarlier, all.length) : t.earlierAttempts,
  )
  const columns: Column<EarlierAttempt>[] = [
    { key: 'task', title: t.task, text: ({ task }) => taskName(task) },
    { key: 'attempt', title: t.attempt, cell: attempt },
    { key: 'node', title: words.node, text: ({ task, node_name }) => task.cluster ?? node_name ?? unknown },
    { key: 'why', title: t.endReason, cell: why, grow: true },
    { key: 'ended', title: t.ended, cell: ended, wideOnly: true },
    { key: 'duration', title: t.duration, cell: ran, end: true, wideOnly: true },
  ]
</script>

{#snippet attempt({ task, attempt: number }: EarlierAttempt)}
  <a href={href('experiment', { id: experiment.id }, { tab: 'log', task: task.id, attempt: String(number) })}>
    {t.logOf(number)}
  </a>
{/snippet}
{#snippet why({ reason }: EarlierAttempt)}
  <span class="whole">{reason ? sentence(reason) : unknown}</span>
{/snippet}
{#snippet ended({ finished_at }: EarlierAttempt)}<Time at={finished_at} />{/snippet}
{#snippet ran(one: EarlierAttempt)}<Duration from={one.started_at} to={one.finished_at} />{/snippet}

{#if all.length}
  <Card {title} flush>
    <Table
      label={t.earlierAttempts}
      rows={all.slice(-mostEarlier).toReversed()}
      {columns}
      key={(one) => `${one.task.id} ${one.attempt}`}
    />
  </Card>
{/if}
