<script lang="ts">
  import { untrack } from 'svelte'
  import type { StorageUsage } from '../../../contract/cluster/storage.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { kindTitles } from '../../kinds/index.ts'
  import { dataNames, t } from '../../messages/storage.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import { bytes } from '../../ui/format.ts'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'

  /** The list is read again when `version` changes. */
  const { version }: { version: unknown } = $props()
  const { api } = getConsole()
  const reading = new Reading(async () => {
    const all: StorageUsage[] = []
    let from = {}
    for (;;) {
      const page = await api.call('storage.list', { query: { page_size: 1000, ...from } })
      all.push(...page.items)
      if (!page.next_page_token) return all.toSorted((a, b) => b.used - a.used)
      from = { page_token: page.next_page_token }
    }
  })
  $effect(() => {
    void version
    untrack(() => void reading.refresh())
  })

  type Figure = Exclude<keyof StorageUsage, 'user'>
  const figure = (key: Figure, title: string): Column<StorageUsage> => ({
    key,
    title,
    cell: size,
    by: (row) => row[key],
    end: true,
  })
  const columns: Column<StorageUsage>[] = [
    { key: 'user', title: words.user, cell: name, by: (row) => row.user, link: true, grow: true },
    figure('uploads', t.uploads),
    figure('outputs', t.outputs),
    figure('volumes', t.volumes),
    figure('models', kindTitles.models),
    figure('images', dataNames.images),
    figure('trash', dataNames.trash),
    figure('used', t.used),
    figure('limit', t.quota),
  ]
</script>

{#snippet name(row: StorageUsage)}{row.user}{/snippet}
{#snippet size(row: StorageUsage, key: string)}{bytes(row[key as Figure])}{/snippet}

{#if reading.problem}<ProblemView problem={reading.problem} />
{:else if reading.value}
  <Card title={t.allUsers} flush>
    <Table
      label={t.allUsers}
      rows={reading.value}
      {columns}
      key={(row) => row.user}
      href={({ user }) => href('storageUsage', undefined, { user })}
    />
  </Card>
{/if}
