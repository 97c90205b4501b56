<script lang="ts">
  import { untrack } from 'svelte'
  import { ProblemError } from '../../../contract/api/problem.ts'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { taskName } from '../../../contract/workload/tasks.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/experiments.ts'
  import Card from '../../ui/Card.svelte'
  import LogRow from '../../ui/LogRow.svelte'
  import { LogFeed } from './log-feed.svelte.ts'

  const { experiment, heading, link }: { experiment: Experiment; heading?: string; link?: string } = $props()
  const { api } = getConsole()
  // After a failure, show more lines, from the task that caused it.
  const failed = untrack(() => experiment.state === 'Failed')
  const feed = new LogFeed(api, () => experiment, failed ? 30 : 10)
  const id = $derived(experiment.id)
  const culprit = $derived(
    failed && experiment.tasks.length > 1
      ? experiment.tasks.find(({ state }) => state === 'Failed')
      : undefined,
  )
  const title = $derived(heading ?? (culprit ? t.latestLinesOf(taskName(culprit)) : t.latestLines))
  let hidden = $state(document.hidden)

  // Browsers limit the connections per host, so a hidden page must not hold one.
  $effect(() => {
    if (hidden || !id) return
    untrack(() => feed.open(culprit?.id ?? '', undefined))
    return () => feed.close()
  })
  $effect(() => {
    if (!hidden) feed.followRetry(culprit?.id ?? '')
  })
</script>

<svelte:document onvisibilitychange={() => (hidden = document.hidden)} />

<Card {title}>
  {#snippet aside()}<a href={link ?? href('experiment', { id }, { tab: 'log' })}>{t.fullLog}</a>{/snippet}
  {#if feed.model.rows.length}
    <div class="lines" role="log" aria-live="off" aria-label={title}>
      {#each feed.model.rows as row (row.seq)}
        <LogRow
          {row}
          wrap
          times={false}
          showTask={experiment.tasks.length > 1 && !culprit}
          search=""
          current={false}
        />
      {/each}
    </div>
  {:else}
    <p class="muted">{feed.status instanceof ProblemError ? feed.status.message : feed.waiting}</p>
  {/if}
</Card>

<style>
  .lines {
    padding-block: 0.5rem;
    border-radius: var(--radius-s);
    background: var(--sunken);
    font-family: var(--mono);
    font-size: 0.78125rem;
    line-height: 1.55;
    letter-spacing: 0;
    font-variant-ligatures: none;
  }
</style>
