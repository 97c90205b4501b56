<script lang="ts">
  import { untrack } from 'svelte'
  import { problemFrom } from '../api/client.ts'
  import { t } from '../messages/app.ts'
  import { words } from '../messages/words.ts'
  import Button from '../ui/Button.svelte'
  import ProblemView from '../ui/ProblemView.svelte'
  import { getConsole } from './context.ts'
  import { href } from './routes.ts'

  const { error, reset }: { error: unknown; reset: () => void } = $props()
  const { router } = getConsole()
  const before = untrack(() => router.search)

  // Retry when the query changes, because another tab of the page may render correctly.
  $effect(() => {
    if (router.search !== before) reset()
  })
</script>

<h1 class="visually-hidden">{t.pageFailed}</h1>
<ProblemView problem={problemFrom(error)}>
  {#snippet more()}<p>{t.pageFailedWhy}</p>{/snippet}
  {#snippet actions()}
    <Button small onclick={reset}>{words.retry}</Button>
    <Button small href={href('overview')}>{t.toOverview}</Button>
    <Button small onclick={() => location.reload()}>{t.reload}</Button>
  {/snippet}
</ProblemView>
