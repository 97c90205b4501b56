<script lang="ts">
  import { onMount } from 'svelte'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/runs.ts'
  import { t as ui } from '../../messages/ui.ts'
  import { highlight } from '../../ui/highlight.svelte.ts'
  import { inOrder } from '../../ui/order.ts'
  import Status from '../../ui/Status.svelte'
  import Swatch from '../../ui/Swatch.svelte'
  import { colored, groupOf } from '../charts/layout.ts'
  import type { Subject } from './subjects.ts'

  /** The legend of a project's charts, in which runs are also selected. */
  interface Props {
    subjects: readonly Subject[]
    /** The subjects that the charts show. */
    shown: readonly Subject[]
    selected: ReadonlySet<string>
    select: (ids: ReadonlySet<string>) => void
  }
  const { subjects, shown, selected, select }: Props = $props()
  const { router } = getConsole()
  const parameter = $derived(router.query('group'))
  const colors = $derived(new Map(colored(shown, parameter).map(({ id, color }) => [id, color])))
  const groups = $derived(
    [...Map.groupBy(subjects, (one) => parameter && groupOf(one, parameter))].sort(([a], [b]) =>
      inOrder(a, b),
    ),
  )
  const point = (label?: string) => () => (highlight.label = label)
  onMount(() => {
    highlight.hasLegend = true
    return () => Object.assign(highlight, { label: undefined, hasLegend: false })
  })
</script>

{#snippet box(members: readonly Subject[], label: string)}
  {const ids = $derived(members.map(({ id }) => id))}
  {const count = $derived(ids.filter((id) => selected.has(id)).length)}
  {const checked = $derived(count === ids.length)}
  <input
    type="checkbox"
    aria-label={label}
    {checked}
    indeterminate={count > 0 && !checked}
    onchange={() =>
      select(new Set(checked ? [...selected].filter((id) => !ids.includes(id)) : [...selected, ...ids]))}
  />
{/snippet}

<p class="row muted">{@render box(subjects, ui.selectAll)}{selected.size ? t.someShown : t.allShown}</p>
<ul aria-label={t.runs} onpointerleave={point()} onfocusout={point()}>
  {#each groups as [group, members] (group)}
    {#if group}<li class="row">{@render box(members, ui.select(group))}<b title={group}>{group}</b></li>{/if}
    {#each members as subject (subject.id)}
      {const { id, name, href, state } = $derived(subject)}
      <li
        class={['row', { on: highlight.label === name, member: group }]}
        onpointerenter={point(name)}
        onfocusin={point(name)}
      >
        {@render box([subject], ui.select(name))}
        <Swatch color={colors.get(id)} />
        <a {href} title={name}>{name}</a>
        {#if state !== 'Succeeded'}<Status {state} compact />{/if}
      </li>
    {/each}
  {/each}
</ul>

<style>
  ul {
    position: relative;
    max-height: var(--list-height);
    overflow-y: auto;
    border-block: 1px solid var(--line);
  }
  .row {
    display: flex;
    align-items: center;
    gap: 0.45rem;
    height: 1.5rem;
    padding-inline: 0.75rem;
  }
  p.row {
    height: 2rem;
  }
  .member {
    padding-inline-start: 1.25rem;
  }
  .on {
    background: var(--accent-soft);
  }
  input {
    flex: none;
    margin: 0;
  }
  a,
  b {
    flex: 1;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
    color: var(--text);
  }
</style>
