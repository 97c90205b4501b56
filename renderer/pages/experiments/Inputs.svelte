<script lang="ts">
  import type { Localized } from '../../../contract/data/sources.ts'
  import type { DatasetMount } from '../../../contract/kinds/dataset.ts'
  import type { ModelMount } from '../../../contract/kinds/model.ts'
  import type { Input } from '../../../contract/workload/inputs.ts'
  import { datasetHref, href, modelHref } from '../../app/routes.ts'
  import { t } from '../../messages/experiments.ts'
  import Card from '../../ui/Card.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'

  type Row = Input | ModelMount | DatasetMount | Localized
  const { inputs }: { inputs: readonly Row[] } = $props()
  const columns: Column<Row>[] = [
    { key: 'source', title: t.inputSource, cell: source, grow: true },
    { key: 'target', title: t.inputTarget, cell: target },
  ]
</script>

{#snippet source(row: Row)}
  {#if 'model' in row}<a href={modelHref(row.model)}>{row.model}</a>
  {:else if 'dataset' in row}<a href={datasetHref(row.dataset)}>{row.dataset}</a>
  {:else if 'url' in row}<code title={row.url}>{row.url}</code>
  {:else}
    {const { experiment, path } = $derived(row)}
    <a href={href('experiment', { id: experiment }, { tab: 'artifacts', input: path })}>
      {path ? `${experiment}/${path}` : experiment}
    </a>
  {/if}
{/snippet}
{#snippet target(input: Row)}<code>{input.target}</code>{/snippet}

<Card title={t.inputs} flush>
  <Table label={t.inputs} rows={inputs} {columns} key={(input) => JSON.stringify(input)} />
</Card>
