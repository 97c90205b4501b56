<script lang="ts">
  import type { Model, ModelVersion } from '../../../contract/kinds/model.ts'
  import { getConsole } from '../../app/context.ts'
  import { modelHref } from '../../app/routes.ts'
  import { stages, t } from '../../messages/models.ts'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import { tagText } from '../../pages/experiments/notes.ts'
  import Tags from '../../pages/experiments/Tags.svelte'
  import Button from '../../ui/Button.svelte'
  import { t as backup } from '../../messages/backup.ts'
  import Card from '../../ui/Card.svelte'
  import DeleteButton from '../../ui/DeleteButton.svelte'
  import { bytes } from '../../ui/format.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import VersionDialog from './VersionDialog.svelte'

  interface Props {
    model: Model
    rows: readonly ModelVersion[]
    deploy: ((ref: string) => void) | undefined
    refresh: () => void
  }
  const { model, rows, deploy, refresh }: Props = $props()
  const { login } = getConsole()
  const target = $derived({ ...model, belongsToTeam: true })
  let edited = $state.raw<ModelVersion>()
  const columns: Column<ModelVersion>[] = [
    { key: 'version', title: common.version, cell, grow: true },
    { key: 'aliases', title: t.aliases, cell },
    { key: 'stage', title: t.stage, cell },
    { key: 'tags', title: t.tags, cell, wideOnly: true },
    { key: 'format', title: t.format, cell },
    { key: 'size', title: words.size, cell, end: true },
    { key: 'created', title: words.created, cell },
    { key: 'actions', title: words.actions, cell: actions, quiet: true, end: true },
  ]
</script>

{#snippet cell(one: ModelVersion, key: string)}
  {#if key === 'version'}<a href={modelHref(`${model.id}@${one.version}`)}>
      {common.history(one.version)}
    </a><small>{one.description}</small>
    {#if one.source.kind === 'host'}<small title={one.source.path}>{t.noCopy}</small>{/if}
  {:else if key === 'aliases'}<Tags tags={one.aliases} />
  {:else if key === 'stage'}{stages[one.stage]}
  {:else if key === 'tags'}<Tags tags={Object.entries(one.tags).map(tagText)} />
  {:else if key === 'format'}{one.format}
  {:else if key === 'size'}{one.missing ? backup.missing : bytes(one.bytes)}
  {:else}<Time at={one.created_at} />{/if}
{/snippet}
{#snippet actions(one: ModelVersion)}
  {const ref = $derived(`${model.id}@${one.version}`)}
  <span class="actions">
    {#if deploy}<Button small label="{t.deploy} {ref}" onclick={() => deploy(ref)}>{t.deploy}</Button>{/if}
    {#if login.may('models.edit_version', target)}
      <Button small label={common.editOne(ref)} onclick={() => (edited = one)}>{words.edit}</Button>
    {/if}
    {#if login.may('models.delete_version', target)}
      <DeleteButton
        small
        label="{words.delete} {ref}"
        targets={[{ kind: 'model_version', ref }]}
        name={ref}
        deleted={refresh}
      />
    {/if}
  </span>
{/snippet}

<Card flush><Table label={t.versions} {rows} {columns} key={(one) => String(one.version)} /></Card>
{#if edited}<VersionDialog {edited} close={() => ((edited = undefined), refresh())} />{/if}
