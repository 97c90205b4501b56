<script lang="ts">
  import type { HubProgress } from '../../../contract/serving/hub.ts'
  import { t } from '../../messages/models.ts'
  import { t as ui } from '../../messages/ui.ts'
  import Progress from '../../ui/Progress.svelte'

  const { progress }: { progress: HubProgress | undefined } = $props()
</script>

{#if progress?.replicated_bytes !== undefined}
  <Progress label={ui.replicating} sent={progress.replicated_bytes} size={progress.total_bytes} />
{:else if progress}
  <Progress
    label={progress.rate_limited ? t.rateLimited : t.downloaded}
    sent={progress.bytes}
    size={progress.total_bytes}
    rate={progress.bytes_per_second}
  />
{/if}
