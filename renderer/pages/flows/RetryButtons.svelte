<script lang="ts">
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/flows.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import { canRetry } from '../experiments/actions.ts'

  const { experiment }: { experiment: Experiment } = $props()
  const { api, cluster, login, notices } = getConsole()
  let busy = $state(false)

  async function retry({ id, name }: Experiment) {
    busy = true
    const send = async () =>
      cluster.show(await api.call('experiments.retry', { params: { experiment: id }, body: {} }))
    await notices.outcome(send, t.retried(name), t.notRetried(name))
    busy = false
  }
</script>

{#if canRetry(login, experiment)}
  <div class="toolbar">
    {#if experiment.spec.sweep}<small>{t.resumeHint}</small>
    {:else}
      <small>{t.retryHint}</small>
      {#if login.owns(experiment)}
        <Button href={href('newPipeline', undefined, { retry: experiment.id })}>{t.editAndRetry}</Button>
      {/if}
    {/if}
    <Button kind="primary" {busy} onclick={() => void retry(experiment)}>{words.retry}</Button>
  </div>
{/if}
