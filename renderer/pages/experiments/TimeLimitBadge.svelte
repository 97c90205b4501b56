<script lang="ts">
  import ClockAlert from '@lucide/svelte/icons/clock-alert'
  import type { ExperimentSummary } from '../../../contract/api/objects.ts'
  import { t } from '../../messages/tasks.ts'
  import Badge from '../../ui/Badge.svelte'
  import { localTime } from '../../ui/format.ts'

  const { of }: { of: Pick<ExperimentSummary, 'time_limit_at'> } = $props()
</script>

{#if of.time_limit_at}
  <Badge tone="warn" icon={ClockAlert} title={t.limitAhead(localTime(of.time_limit_at, Date.now()))}>
    {t.nearLimit}
  </Badge>
{/if}
