<script lang="ts" generics="T">
  import { type Component, type Snippet, untrack } from 'svelte'
  import Plus from '@lucide/svelte/icons/plus'
  import { getConsole } from '../app/context.ts'
  import { onUrlAction } from '../app/url-action.svelte.ts'
  import { t } from '../messages/resources.ts'
  import { words } from '../messages/words.ts'
  import Button from './Button.svelte'
  import Card from './Card.svelte'
  import ConfirmButton from './ConfirmButton.svelte'
  import EmptyState from './EmptyState.svelte'
  import Loading from './Loading.svelte'
  import type { Reading } from './read.svelte.ts'
  import Table from './Table.svelte'
  import type { Column } from './table.ts'

  /** A table with its empty state and its New, Edit and Delete buttons, which are the same for every list. */
  interface Props {
    label: string
    reading: Reading<readonly T[]>
    columns: readonly Column<T>[]
    key: (row: T) => string
    /** The name of a row in buttons and messages. The default is its key. */
    rowName?: (row: T) => string
    hint: string
    empty: string
    icon: Component<{ size?: number; strokeWidth?: number }>
    /** The event code prefix that triggers a reload. */
    follows: string
    /** The button that fills the empty list, if `form` does not. */
    start?: Snippet | undefined
    /** Hides the buttons. */
    readonly?: boolean
    /** The text of the button that opens `form` without a row. */
    create?: string
    form?: Snippet<[close: () => void, row: T | undefined]>
    editable?: true | ((row: T) => boolean)
    deletion?: { allowed?: (row: T) => boolean } & (
      { effect: string; run: (row: T) => Promise<unknown> } | { dialog: Snippet<[row: T, close: () => void]> }
    )
    /** The buttons of a row that come before Edit and Delete. */
    actions?: Snippet<[row: T]>
  }
  const { label, reading, key, rowName = key, hint, readonly, create, form, ...props }: Props = $props()
  const { editable, deletion, actions } = $derived(props)
  const { cluster, notices } = getConsole()
  const newest = $derived(cluster.events.find(({ code }) => code.startsWith(`${props.follows}.`))?.id)
  const last = { key: 'actions', title: words.actions, cell: buttons, quiet: true, end: true }
  const columns = $derived(readonly ? props.columns : [...props.columns, last])
  const mayCreate = $derived(create && !readonly)
  let isOpen = $state(false)
  let deleting = $state.raw<T>()
  let edited = $state.raw<T>()
  if (untrack(() => form)) onUrlAction({ new: open })

  $effect(() => {
    void newest
    untrack(() => void reading.refresh())
  })

  function open(row?: T) {
    edited = row
    isOpen = true
  }
  function close() {
    isOpen = false
    deleting = undefined
    void reading.refresh()
  }
  async function remove(row: T, run: (row: T) => Promise<unknown>) {
    await notices.outcome(() => run(row), t.deleted(rowName(row)), t.notDeleted(rowName(row)))
    await reading.refresh()
  }
</script>

{#snippet add()}<Button kind="primary" icon={Plus} onclick={() => open()}>{create}</Button>{/snippet}
{#snippet buttons(row: T)}
  <span class="actions">
    {@render actions?.(row)}
    {#if editable === true || editable?.(row)}
      <Button small label={t.editOne(rowName(row))} onclick={() => open(row)}>{words.edit}</Button>
    {/if}
    {#if deletion && (deletion.allowed?.(row) ?? true)}
      {#if 'dialog' in deletion}
        <Button small kind="danger" label="{words.delete} {rowName(row)}" onclick={() => (deleting = row)}>
          {words.delete}
        </Button>
      {:else}
        <ConfirmButton
          verb={words.delete}
          label="{words.delete} {rowName(row)}"
          title={t.deleteOne(rowName(row))}
          effect={deletion.effect}
          act={() => remove(row, deletion.run)}
        />
      {/if}
    {/if}
  </span>
{/snippet}

<Card flush>
  {#if reading.value?.length}
    <div class="sheet-top">
      <p>{hint}</p>
      {#if mayCreate}<div>{@render add()}</div>{/if}
    </div>
    <Table {label} rows={reading.value} {columns} {key} />
  {:else if reading.value}
    <EmptyState title={props.empty} icon={props.icon} actions={mayCreate ? add : props.start}>
      {hint}
    </EmptyState>
  {:else}<Loading problem={reading.problem} />{/if}
</Card>
{#if deleting && deletion && 'dialog' in deletion}{@render deletion.dialog(deleting, close)}{/if}
{#if isOpen}{@render form?.(close, edited)}{/if}
