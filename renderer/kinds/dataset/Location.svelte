<script lang="ts">
  import type { Dataset } from '../../../contract/kinds/dataset.ts'
  import { t } from '../../messages/datasets.ts'
  import { bytes } from '../../ui/format.ts'

  const { dataset }: { dataset: Dataset } = $props()
</script>

<span class="wraps">
  {#if dataset.url}<code>{dataset.url}</code>{:else}{t.uploaded(bytes(dataset.bytes))}{/if}
</span>
