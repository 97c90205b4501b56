<script lang="ts" generics="T">
  import { type Component, type Snippet, untrack } from 'svelte'
  import { getConsole } from '../app/context.ts'
  import Card from './Card.svelte'
  import EmptyState from './EmptyState.svelte'
  import Loading from './Loading.svelte'
  import ProblemView from './ProblemView.svelte'
  import type { Reading } from './read.svelte.ts'
  import Table from './Table.svelte'
  import type { Column } from './table.ts'

  interface Props {
    label: string
    reading: Reading<readonly T[]>
    /** The noun for the loading message. */
    what: string
    columns: readonly Column<T>[]
    key: (row: T) => string
    /** What these things are for. */
    hint: string
    empty: string
    icon: Component<{ size?: number; strokeWidth?: number }>
    /** The buttons that make a new one. */
    add?: Snippet | undefined
    /** The event code prefix that triggers a reload. */
    follows: string
    /** A command that fills the empty list. */
    command?: string | undefined
  }
  const { label, reading, what, columns, key, hint, empty, icon, add, follows, command }: Props = $props()
  const { cluster } = getConsole()
  const newest = $derived(cluster.events.find(({ code }) => code.startsWith(`${follows}.`))?.id)

  // Once at first, then whenever somebody changed something.
  $effect(() => {
    void newest
    untrack(() => void reading.refresh())
  })
</script>

<Card flush>
  {#if reading.value?.length}
    <div class="sheet-top">
      <p>{hint}</p>
      {#if add}<div>{@render add()}</div>{/if}
    </div>
    <Table {label} rows={reading.value} {columns} {key} />
  {:else if reading.value}
    <EmptyState title={empty} {icon} {command} {...add ? { actions: add } : {}}>{hint}</EmptyState>
  {:else if reading.problem}<ProblemView problem={reading.problem} />
  {:else}<Loading {what} />{/if}
</Card>
