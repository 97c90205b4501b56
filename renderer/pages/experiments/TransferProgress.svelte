<script lang="ts">
  import type { ExperimentSummary } from '../../../contract/api/objects.ts'
  import { holdsResources } from '../../../contract/workload/states.ts'
  import { slowestOf } from '../../../contract/workload/tasks.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/tasks.ts'
  import Meter from '../../ui/Meter.svelte'

  const { of }: { of: Pick<ExperimentSummary, 'id' | 'state'> } = $props()
  const { cluster } = getConsole()
  const transfer = $derived(holdsResources(of.state) && slowestOf(cluster.transfers.get(of.id) ?? []))
</script>

{#if transfer}
  {const value = $derived(transfer.total ? transfer.bytes / transfer.total : null)}
  <div><Meter label={t.progress} {value} text={t.transfer(transfer)} bare slim /></div>
{/if}

<style>
  div {
    max-width: 28rem;
    margin: 0.25rem 0;
  }
  div :global(.number) {
    white-space: normal;
  }
</style>
