<script lang="ts">
  import {
    type RetentionKind,
    retentionKinds,
    type RetentionPreview,
  } from '../../../contract/cluster/retention.ts'
  import { getConsole } from '../../app/context.ts'
  import { dataNames, t } from '../../messages/storage.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import { bytes, timeSpan } from '../../ui/format.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import { bytesText } from '../../../contract/workload/spec-to-input.ts'
  import TextField from '../../ui/TextField.svelte'

  const { api, login } = getConsole()
  const reading = new Reading(() => api.call('retention.get', { query: {} }))
  void reading.refresh()
  const limits = ['max_age', 'max_size'] as const
  const columns: Column<RetentionKind>[] = [
    { key: 'kind', title: t.category, text: (kind) => dataNames[kind], grow: true },
    ...limits.map((key) => ({ key, title: t[key], cell: limit, end: true })),
    ...(login.may('retention.set') ? [{ key: 'edit', title: words.edit, cell: action, quiet: true }] : []),
  ]
  let editing = $state<RetentionKind>()
  let form = $state({ max_age: '', max_size: '' })
  let preview = $state<RetentionPreview & { of: string }>()
  const body = $derived({
    [editing ?? '']: { max_age: form.max_age || null, max_size: form.max_size || null },
  })
  const isPreviewed = $derived(preview?.of === JSON.stringify(body))

  function edit(kind: RetentionKind) {
    const { max_age: age, max_size: size } = reading.value![kind]
    form = { max_age: age ? ageText(age) : '', max_size: size ? bytesText(size) : '' }
    ;[editing, preview] = [kind, undefined]
  }
  const ageText = (seconds: number) => (seconds % 86_400 ? `${seconds}s` : `${seconds / 86_400}d`)

  /** The first submit is a dry run. Its empty message keeps the dialog open. */
  async function save() {
    if (!isPreviewed) {
      preview = { of: JSON.stringify(body), ...(await api.call('retention.preview', { body })) }
      return ''
    }
    await api.call('retention.set', { body })
    await reading.refresh()
    return undefined
  }
</script>

{#snippet limit(kind: RetentionKind, key: string)}
  {@const value = reading.value?.[kind][key as 'max_age' | 'max_size']}
  {value ? (key === 'max_age' ? timeSpan : bytes)(value) : t.unlimited}
{/snippet}
{#snippet action(kind: RetentionKind)}<Button small onclick={() => edit(kind)}>{words.edit}</Button>{/snippet}

{#if reading.problem}<ProblemView problem={reading.problem} />
{:else if reading.value}
  <Card title={t.retention} flush
    ><Table label={t.retention} rows={retentionKinds} {columns} key={String} /></Card
  >
{/if}
{#if editing}
  <FormDialog
    title="{t.retention}: {dataNames[editing]}"
    verb={isPreviewed ? words.save : t.preview}
    {save}
    close={() => (editing = undefined)}
  >
    {#each limits as key (key)}
      <TextField
        label={t[key]}
        hint={t[`${key}_hint`]}
        at="/{editing}/{key}"
        optional
        bind:value={form[key]}
      />
    {/each}
    {#if preview && isPreviewed}
      <div role="status">
        <strong>{t.wouldDelete(preview.count, bytes(preview.bytes))}</strong>
        {#each preview.items.slice(0, 10) as item (item)}
          <div>{item.owner}/{item.name} · {dataNames[item.kind]} · {bytes(item.bytes)}</div>
        {/each}
      </div>
    {/if}
  </FormDialog>
{/if}
