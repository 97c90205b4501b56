<script lang="ts">
  import ListOrdered from '@lucide/svelte/icons/list-ordered'
  import { formatConstraint } from '../../../contract/grammar/constraint.ts'
  import type { Queue } from '../../../contract/workload/scheduling.ts'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { getConsole } from '../../app/context.ts'
  import { classes, t } from '../../messages/queue.ts'
  import { words } from '../../messages/words.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import { timeSpan } from '../../ui/format.ts'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import QueueDialog from './QueueDialog.svelte'

  const { api, notices, login } = getConsole()
  const reading = new Reading(async () => (await api.call('queues.list', {})).items)
  /** What the dialog is open for: a queue, or a new one. */
  let editing = $state.raw<Queue | 'new'>()
  const mayChange = $derived(login.may('queues.put'))
  onUrlAction({ new: () => (editing = 'new') })
  const columns = $derived<Column<Queue>[]>([
    { key: 'name', title: t.queue, cell: name },
    { key: 'priority', title: t.defaultPriority, cell: priority },
    { key: 'most', title: t.maxPriority, cell: most },
    { key: 'usual', title: t.defaultTimeLimit, cell: usual },
    { key: 'longest', title: t.maxTimeLimit, cell: longest },
    { key: 'nodes', title: t.nodes, cell: nodes, grow: true },
    ...(mayChange ? [{ key: 'open', title: words.edit, cell: change, quiet: true, end: true }] : []),
  ])

  async function set(queue: Queue) {
    await notices.outcome(
      () => api.call('queues.put', { params: { queue: queue.name }, body: { open: !queue.open } }),
      queue.open ? t.queueClosed(queue.name) : t.queueOpened(queue.name),
      t.notChanged(queue.name),
    )
    await reading.refresh()
  }
  async function remove(queue: string) {
    await notices.outcome(
      () => api.call('queues.delete', { params: { queue } }),
      t.queueRemoved(queue),
      t.notChanged(queue),
    )
    await reading.refresh()
  }
  function closed() {
    editing = undefined
    void reading.refresh()
  }
  const span = (seconds: number | null) => (seconds === null ? t.unlimited : timeSpan(seconds))
</script>

{#snippet name({ name: text, open }: Queue)}{text}
  {#if !open}<Badge tone="warn">{t.closed}</Badge>{/if}{/snippet}
{#snippet priority(queue: Queue)}{classes[queue.priority]}{/snippet}
{#snippet most(queue: Queue)}{classes[queue.max_priority]}{/snippet}
{#snippet usual(queue: Queue)}{span(queue.default_runtime_seconds)}{/snippet}
{#snippet longest(queue: Queue)}{span(queue.max_runtime_seconds)}{/snippet}
{#snippet nodes({ cluster, constraints }: Queue)}{[cluster ?? [], ...constraints.map(formatConstraint)]
    .flat()
    .join('; ') || t.allNodes}{/snippet}
{#snippet change(queue: Queue)}
  <span class="actions">
    {#if queue.open}
      {@const title = t.closeQueue(queue.name)}
      <ConfirmButton
        verb={t.close}
        label={title}
        title="{title}?"
        effect={t.closeQueueEffect}
        act={() => set(queue)}
      />
    {:else}
      <Button small label={t.openQueue(queue.name)} onclick={() => void set(queue)}>{t.open}</Button>
    {/if}
    <Button small label={t.editQueue(queue.name)} onclick={() => (editing = queue)}>{words.edit}</Button>
    {#if queue.name !== 'default'}
      {@const title = t.removeQueue(queue.name)}
      <ConfirmButton
        verb={words.remove}
        label={title}
        title="{title}?"
        effect={t.removeQueueEffect}
        act={() => remove(queue.name)}
      />
    {/if}
  </span>
{/snippet}

{#snippet add()}<Button onclick={() => (editing = 'new')}>{t.newQueue}</Button>{/snippet}
<List
  label={t.queues}
  {reading}
  what={t.loadingQueues}
  {columns}
  key={(queue) => queue.name}
  hint={t.queuesHint}
  empty={t.queues}
  icon={ListOrdered}
  add={mayChange ? add : undefined}
  follows="queue"
/>
{#if editing}<QueueDialog queue={editing === 'new' ? undefined : editing} close={closed} />{/if}
