<script lang="ts">
  import type { Input } from '../../../contract/workload/inputs.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/experiments.ts'
  import Card from '../../ui/Card.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'

  const { inputs }: { inputs: readonly Input[] } = $props()
  const columns: Column<Input>[] = [
    { key: 'source', title: t.inputSource, cell: source, grow: true },
    { key: 'target', title: t.inputTarget, cell: target },
  ]
</script>

{#snippet source({ experiment, path }: Input)}
  <a href={href('experiment', { id: experiment }, { tab: 'artifacts', input: path })}
    >{path ? `${experiment}/${path}` : experiment}</a
  >
{/snippet}
{#snippet target(input: Input)}<code>{input.target}</code>{/snippet}

<Card title={t.inputs} flush
  ><Table label={t.inputs} rows={inputs} {columns} key={(input) => input.target} /></Card
>
