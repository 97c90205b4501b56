<script lang="ts">
  import Import from '@lucide/svelte/icons/import'
  import type { MirrorImport } from '../../../contract/mirror/mirror.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/mirror.ts'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Dialog from '../../ui/Dialog.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import { bytes } from '../../ui/format.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import Content from './Content.svelte'

  interface Props {
    imports: readonly MirrorImport[]
    change: (call: () => Promise<unknown>, done: string) => Promise<void>
  }
  const { imports, change }: Props = $props()
  const { api, login } = getConsole()
  const isAdmin = login.may('mirror.approve')
  /** The requested names are the importer's claim, so approval is offered only beside the actual content. */
  let opened = $state.raw<MirrorImport>()
  const mayApprove = $derived(isAdmin && opened?.approved_by === null)
  const columns: Column<MirrorImport>[] = [
    { key: 'requested', title: t.requested, text: (row) => row.requested.join(' ') || row.id, grow: true },
    {
      key: 'content',
      title: t.content,
      text: (row) => t.counts(row.packages, row.repositories),
      wideOnly: true,
    },
    { key: 'owner', title: words.owner, text: (row) => row.owner, by: (row) => row.owner },
    { key: 'users', title: t.availableTo, cell: users },
    { key: 'size', title: words.size, text: (row) => bytes(row.bytes), by: (row) => row.bytes, end: true },
    { key: 'created', title: words.created, cell: created, by: (row) => row.created_at, wideOnly: true },
    { key: 'actions', title: words.actions, cell: buttons, quiet: true, end: true },
  ]

  async function approve({ id }: MirrorImport, approved: boolean) {
    opened = undefined
    const call = () => api.call('mirror.approve', { params: { import: id }, body: { approved } })
    await change(call, approved ? t.approved(id) : t.withdrawn(id))
  }
  const remove = ({ id }: MirrorImport) =>
    change(() => api.call('mirror.delete', { params: { import: id } }), common.deleted(id))
</script>

{#snippet users({ approved_by }: MirrorImport)}
  {#if approved_by}<Badge tone="good" title={t.approvedBy(approved_by)}>{t.allUsers}</Badge>
  {:else}<Badge>{t.ownerOnly}</Badge>{/if}
{/snippet}
{#snippet created(row: MirrorImport)}<Time at={row.created_at} />{/snippet}
{#snippet buttons(row: MirrorImport)}
  {const verb = $derived(isAdmin && !row.approved_by ? t.review : t.show)}
  <span class="actions">
    <Button small label="{verb} {row.id}" onclick={() => (opened = row)}>{verb}</Button>
    {#if isAdmin && row.approved_by}
      <ConfirmButton
        verb={t.withdraw}
        label="{t.withdraw} {row.id}"
        title={t.withdrawTitle}
        effect={t.withdrawEffect(row.owner)}
        act={() => approve(row, false)}
      />
    {/if}
    {#if isAdmin || (!row.approved_by && row.owner === login.me?.name && login.may('mirror.delete'))}
      <ConfirmButton
        verb={words.delete}
        label="{words.delete} {row.id}"
        title={common.deleteOne(row.id)}
        effect={t.deleteEffect}
        act={() => remove(row)}
      />
    {/if}
  </span>
{/snippet}

<Card flush>
  {#if imports.length}
    <div class="sheet-top"><p>{t.importsHint}</p></div>
    <Table label={t.imports} rows={imports} {columns} key={(row) => row.id} />
  {:else}<EmptyState title={t.noImports} icon={Import}>{t.importsHint}</EmptyState>{/if}
</Card>
{#if opened}
  {const row = $derived(opened)}
  <Dialog open wide title={t.importOf(row.id, row.owner)} close={() => (opened = undefined)}>
    <div class="stack">
      {#if mayApprove}<p>{t.approveEffect(row.owner)}</p>{/if}
      <Content id={row.id} />
    </div>
    {#snippet actions()}
      <Button onclick={() => (opened = undefined)}>{words.close}</Button>
      {#if mayApprove}<Button kind="primary" onclick={() => void approve(row, true)}>{t.approve}</Button>{/if}
    {/snippet}
  </Dialog>
{/if}
