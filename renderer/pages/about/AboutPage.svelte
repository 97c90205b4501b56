<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/about.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Facts, { type Fact } from '../../ui/Facts.svelte'
  import { unknown } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import TextField from '../../ui/TextField.svelte'
  import { Dependencies, type Dependency } from './dependencies.svelte.ts'

  const { login } = getConsole()
  const dependencies = new Dependencies()
  void dependencies.load()

  const version = $derived(login.version)
  const facts = $derived<Fact[]>([
    { name: t.version, value: version ? `${version.version}, API ${version.api}` : unknown },
    { name: t.licence, value: 'Apache-2.0' },
    { name: words.cluster, value: version?.cluster.name ?? unknown },
    { name: t.servedBy, value: version?.node.name ?? unknown },
  ])
  const columns: Column<Dependency>[] = [
    { key: 'name', title: t.package, text: (one) => one.name, by: (one) => one.name, grow: true },
    { key: 'version', title: t.version, cell: number },
    { key: 'licence', title: t.licence, text: (one) => one.licence, by: (one) => one.licence },
  ]
</script>

{#snippet number(one: Dependency)}<code>{one.version}</code>{/snippet}

<PageHead title={t.about} />
<div class="stack">
  <Card title="Submarine"><Facts {facts} /></Card>
  <Card title={t.thirdParty} flush>
    <div class="search">
      <TextField label={t.search} type="search" bind:value={dependencies.words} />
    </div>
    {#if dependencies.problem}
      <EmptyState title={t.noList}>{dependencies.problem}</EmptyState>
    {:else if !dependencies.all}
      <Loading />
    {:else if dependencies.found.length}
      <Table
        label={t.packages}
        rows={dependencies.found}
        {columns}
        key={(one) => `${one.name} ${one.version}`}
      />
    {:else}
      <EmptyState title={t.nothingFound}>{t.searchHint}</EmptyState>
    {/if}
  </Card>
</div>

<style>
  .search {
    padding: 0.9rem 1rem;
    max-width: 26rem;
  }
</style>
