<script lang="ts">
  import type { Dataset } from '../../../contract/kinds/dataset.ts'
  import { t } from '../../messages/datasets.ts'
  import Tags from '../../pages/experiments/Tags.svelte'
  import ResourcePage from '../ResourcePage.svelte'
  import DatasetDetail from './DatasetDetail.svelte'
  import DatasetDialog from './DatasetDialog.svelte'
  import { icon } from './icon.ts'
  import Location from './Location.svelte'

  const columns = [
    { key: 'location', title: t.location, cell: location },
    { key: 'tags', title: t.tags, cell: tags },
    { key: 'cached', title: t.cachedOn, cell: cached },
  ]
</script>

{#snippet location(dataset: Dataset)}<Location {dataset} />{/snippet}
{#snippet tags(one: Dataset)}<Tags tags={one.tags} />{/snippet}
{#snippet cached(one: Dataset)}{#if one.cached_on.length}<Tags
      tags={one.cached_on}
      most={1}
    />{:else}–{/if}{/snippet}

<ResourcePage kind="dataset" {icon} texts={t} {columns} live>
  {#snippet form(dataset, close)}<DatasetDialog {dataset} withData={!dataset} {close} />{/snippet}
  {#snippet detail(dataset, buttons, refresh)}<DatasetDetail
      {dataset}
      {columns}
      {buttons}
      {refresh}
    />{/snippet}
</ResourcePage>
