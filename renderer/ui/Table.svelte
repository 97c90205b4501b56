<script module lang="ts">
  /** The last sort order of each table, restored when the user returns. */
  const sorts = new Map<string, Sort | undefined>()
</script>

<script lang="ts" generics="T">
  import { untrack } from 'svelte'
  import './table.css'
  import ArrowDown from '@lucide/svelte/icons/arrow-down'
  import ArrowUp from '@lucide/svelte/icons/arrow-up'
  import { t } from '../messages/ui.ts'
  import Button from './Button.svelte'
  import { type Column, nextSort, type Sort, sorted } from './table.ts'

  interface Props {
    label: string
    rows: readonly T[]
    columns: readonly Column<T>[]
    key: (row: T) => string
    href?: (row: T) => string
    /** Keys of the ticked rows; without it rows have no tick box. */
    selected?: ReadonlySet<string>
    select?: (selected: ReadonlySet<string>) => void
    rowName?: (row: T) => string
    /** For rows that the server sorts: the current order, and how to change it. */
    order?: { sort: Sort | undefined; change: (sort: Sort | undefined) => void }
  }
  const { label, rows, columns, key, href, selected, select, rowName = key, order }: Props = $props()

  const step = 200
  let ownSort = $state.raw<Sort | undefined>(untrack(() => sorts.get(label)))
  const sort = $derived(order ? order.sort : ownSort)
  let limit = $state(step)
  let body: HTMLElement
  const ordered = $derived(sorted(rows, columns, sort))
  const shown = $derived(ordered.slice(0, limit))

  function sortBy(column: string) {
    if (order) return order.change(nextSort(sort, column))
    ownSort = nextSort(sort, column)
    sorts.set(label, ownSort)
  }

  function toggle(id: string) {
    const next = new Set(selected)
    if (!next.delete(id)) next.add(id)
    select?.(next)
  }

  const toggleAll = (on: boolean) => select?.(new Set(on ? ordered.map(key) : []))

  function move(event: KeyboardEvent) {
    const links = [...body.querySelectorAll<HTMLElement>('a.row')]
    const at = links.indexOf(document.activeElement as HTMLElement)
    const to = { ArrowDown: at + 1, ArrowUp: at - 1, Home: 0, End: links.length - 1 }[event.key]
    const next = to === undefined || at < 0 ? undefined : links[to]
    if (!next) return
    event.preventDefault()
    next.focus()
  }
</script>

<div class="sheet-scroll">
  <table class="sheet" aria-label={label}>
    <thead>
      <tr>
        {#if selected}
          <th class="tick" scope="col">
            <input
              type="checkbox"
              aria-label={t.selectAll}
              checked={rows.length > 0 && selected.size === rows.length}
              indeterminate={selected.size > 0 && selected.size < rows.length}
              onchange={(event) => toggleAll(event.currentTarget.checked)}
            />
          </th>
        {/if}
        {#each columns as column (column.key)}
          {const on = $derived(sort?.key === column.key)}
          <th
            scope="col"
            class={{ end: column.end, wide: column.wideOnly, grow: column.grow }}
            aria-sort={on ? (sort?.descending ? 'descending' : 'ascending') : undefined}
          >
            {#if column.by ?? column.sortable}
              <button type="button" class={{ on }} onclick={() => sortBy(column.key)}>
                {column.title}
                <span class="arrow" aria-hidden="true">
                  {#if on && sort?.descending}<ArrowDown size={12} />{:else}<ArrowUp size={12} />{/if}
                </span>
              </button>
            {:else}<span class={{ 'visually-hidden': column.quiet }}>{column.title}</span>{/if}
          </th>
        {/each}
      </tr>
    </thead>
    <!-- The arrows move between the links inside. -->
    <!-- svelte-ignore a11y_no_noninteractive_element_interactions -->
    <tbody bind:this={body} onkeydown={move}>
      {#each shown as row (key(row))}
        <tr class={{ linked: href, selected: selected?.has(key(row)) }}>
          {#if selected}
            <td class="tick">
              <input
                type="checkbox"
                aria-label={t.select(rowName(row))}
                checked={selected.has(key(row))}
                onchange={() => toggle(key(row))}
              />
            </td>
          {/if}
          {#each columns as column (column.key)}
            <td
              class={{
                end: column.end,
                number: column.end,
                wide: column.wideOnly,
                grow: column.grow,
                quiet: column.quiet,
              }}
            >
              {#if column.link && href}
                <a class="row" href={href(row)}>
                  {@render column.cell?.(row, column.key)}{column.text?.(row)}
                </a>
              {:else}{@render column.cell?.(row, column.key)}{column.text?.(row)}{/if}
            </td>
          {/each}
        </tr>
      {/each}
    </tbody>
  </table>
</div>
{#if ordered.length > limit}
  <div class="sheet-more">
    <Button small onclick={() => (limit += step)}>
      {t.showMore(Math.min(step, ordered.length - limit))}
    </Button>
    <span>{t.rowsShown(shown.length, ordered.length)}</span>
  </div>
{/if}
