<script lang="ts">
  import { untrack } from 'svelte'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { ProblemError } from '../../../contract/api/problem.ts'
  import { parseSince } from '../../../contract/grammar/since.ts'
  import { getConsole } from '../../app/context.ts'
  import LogView from '../../ui/LogView.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { LogFeed } from './log-feed.svelte.ts'

  interface Props {
    experiment: Experiment
    /** A task ID, or empty for all tasks. */
    task: string
    /** An attempt number, or undefined for the latest. */
    attempt: number | undefined
    /** The initial search text, and a callback for its changes. */
    search?: string
    searched?: (text: string) => void
  }
  const { experiment, task, attempt, search = '', searched }: Props = $props()
  const { api, router } = getConsole()
  const grep = $derived(router.query('grep'))
  const period = $derived(router.query('since'))
  const feed = new LogFeed(api, () => experiment)
  feed.model.search = untrack(() => search)
  $effect(() => {
    const text = feed.model.search
    untrack(() => searched?.(text))
  })

  $effect(() => {
    const only = task
    const number = attempt
    const since = parseSince(period, Date.now())
    feed.filter = { ...(since && { since }), ...(grep && { search: grep }) }
    // The feed reads the experiment, but updates to the experiment must not reopen the stream.
    untrack(() => feed.open(only, number))
    return () => feed.close()
  })
  $effect(() => {
    if (attempt === undefined) feed.followRetry(task)
  })
</script>

{#if feed.status instanceof ProblemError}<ProblemView problem={feed.status} />{/if}
<LogView
  model={feed.model}
  name={experiment.name}
  waiting={feed.waiting}
  showTask={experiment.tasks.length > 1 && !task}
  whole={() => feed.whole(task, attempt)}
  url={feed.wholeUrl(task, attempt)}
  earlier={feed.earlier}
  newest={feed.isEarlier ? () => feed.open(task, attempt) : undefined}
/>
