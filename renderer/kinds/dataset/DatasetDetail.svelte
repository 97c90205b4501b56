<script lang="ts">
  import { type Snippet, untrack } from 'svelte'
  import { permits } from '../../../contract/api/permission.ts'
  import type { Dataset } from '../../../contract/kinds/dataset.ts'
  import { getConsole } from '../../app/context.ts'
  import { datasetHref } from '../../app/routes.ts'
  import { t } from '../../messages/datasets.ts'
  import { t as common } from '../../messages/resources.ts'
  import Tags from '../../pages/experiments/Tags.svelte'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import FileBrowser from '../../ui/files/FileBrowser.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import Select from '../../ui/Select.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import DetailPage from '../DetailPage.svelte'
  import DatasetDialog from './DatasetDialog.svelte'
  import Lineage from './Lineage.svelte'
  import Location from './Location.svelte'
  import QueryDialog from './QueryDialog.svelte'
  import { datasetSource } from './source.ts'

  interface Props {
    dataset: Dataset
    /** The columns that describe a version. */
    columns: readonly Column<Dataset>[]
    buttons: Snippet
    refresh: () => void
  }
  const { dataset, columns, buttons, refresh }: Props = $props()
  const { api, login, router } = getConsole()
  const reading = new Reading(() => api.call('datasets.versions', { params: { dataset: dataset.id } }))
  const latest = $derived(dataset.version)
  $effect(() => {
    void latest
    untrack(() => void reading.refresh())
  })
  const rows = $derived([dataset, ...(reading.value?.items ?? []).filter(({ version }) => version < latest)])
  // A link to a version that is no longer retained must show an error, and not another version's files.
  const version = $derived(router.query('version') || String(latest))
  const chosen = $derived(rows.find((one) => String(one.version) === version))
  const ref = $derived(`${dataset.id}@${version}`)
  const versions = $derived(new Set([...rows.map((one) => String(one.version)), version]))
  const titles = { files: t.files, versions: t.versions, lineage: t.lineage }
  const mayEdit = $derived(
    !!login.actor && permits(login.actor, 'dataset:edit', { ...dataset, belongsToTeam: true }),
  )
  let dialog = $state<'version' | 'query'>()
  const close = () => ((dialog = undefined), refresh())
</script>

{#snippet link({ id, version }: Dataset)}<a href={datasetHref(`${id}@${version}`)}>
    {common.history(version)}
  </a>{/snippet}
{#snippet updated(one: Dataset)}<Time at={one.updated_at} />{/snippet}
{#snippet empty()}<EmptyState title={t.noFiles} />{/snippet}

<DetailPage list="datasets" title={dataset.id} {titles}>
  {#snippet beside()}<Tags tags={dataset.tags} most={5} />{/snippet}
  {#snippet below()}<p class="plain-text">{dataset.description}</p>{/snippet}
  {#snippet actions()}
    {#if login.may('experiments.create')}
      <Button kind="primary" onclick={() => (dialog = 'query')}>{t.query}</Button>
    {/if}
    {#if mayEdit}<Button onclick={() => (dialog = 'version')}>{t.newVersion}</Button>{/if}
    {@render buttons()}
  {/snippet}
  {#snippet children(tab)}
    {#if tab === 'versions'}
      <Card flush>
        <Table
          label={t.versions}
          {rows}
          columns={[
            { key: 'version', title: common.version, cell: link },
            ...columns,
            { key: 'updated', title: common.updated, cell: updated },
          ]}
          key={(one) => String(one.version)}
        />
      </Card>
    {:else}
      <div class="stack">
        <div class="toolbar">
          <Select
            label={common.version}
            options={[...versions].map((one) => [one, `v${one}`])}
            current={version}
            select={(to) => router.turnTo({ version: to, path: undefined })}
          />
          {#if chosen}<Location dataset={chosen} />{/if}
        </div>
        {#key ref}
          {#if tab === 'lineage'}<Lineage {ref} dataset={chosen} />
          {:else}<FileBrowser source={datasetSource(api, ref)} label={dataset.name} {empty} />{/if}
        {/key}
      </div>
    {/if}
  {/snippet}
</DetailPage>
{#if dialog === 'version'}<DatasetDialog {dataset} withData {close} />
{:else if dialog === 'query'}<QueryDialog dataset={ref} {close} />{/if}
