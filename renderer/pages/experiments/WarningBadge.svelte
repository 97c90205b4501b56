<script lang="ts">
  import TriangleAlert from '@lucide/svelte/icons/triangle-alert'
  import type { ExperimentSummary } from '../../../contract/api/objects.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import { sentence } from '../../ui/sentence.ts'

  const { of }: { of: Pick<ExperimentSummary, 'warnings'> } = $props()
</script>

{#if of.warnings}
  <Badge tone="warn" icon={TriangleAlert} title={of.warnings.map(sentence).join(' ')}>{words.warning}</Badge>
{/if}
