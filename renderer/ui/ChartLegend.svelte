<script lang="ts">
  import { t } from '../messages/ui.ts'
  import { type Curve, valueAt } from './chart-data.ts'
  import { figuresFor } from './format.ts'
  import Swatch from './Swatch.svelte'

  interface Props {
    curves: readonly Curve[]
    /** The x under the pointer, and its description. */
    cursor: number | undefined
    position: string
    /** If there are too many curves to list, only the one with the label `focused` is shown. */
    crowded: boolean
    focused: string | undefined
    /** Also shows the name of a single curve. */
    alwaysNamed: boolean
  }
  const { curves, cursor, position, crowded, focused, alwaysNamed }: Props = $props()
  const named = $derived(curves.filter(({ style }) => !style))
  const figure = $derived(figuresFor(crowded ? [] : named.map((curve) => valueAt(curve, cursor))))
</script>

<span class={['legend', 'number', { crowded }]}>
  {#each crowded ? named.filter(({ label }) => label === focused) : named as curve, at (at)}
    <span>
      <Swatch color={curve.color ?? curves.indexOf(curve)} />
      {#if named.length > 1 || alwaysNamed}<span class="name">{curve.label}</span>{/if}
      <b>{figure(valueAt(curve, cursor))}</b>
    </span>
  {:else}{#if crowded}{t.manyCurves(named.length)}{/if}{/each}
  {#if position && (focused || !crowded)}<span>{position}</span>{/if}
</span>

<style>
  .legend {
    display: flex;
    flex-wrap: wrap;
    gap: 0.2rem 0.9rem;
    font-size: var(--size-s);
    color: var(--text-3);
  }
  .legend > span {
    display: inline-flex;
    align-items: center;
    gap: 0.35rem;
    overflow-wrap: anywhere;
  }
  /* The legend keeps its height while the pointer moves. */
  .crowded {
    flex-wrap: nowrap;
    white-space: nowrap;
  }
  .crowded > :first-child,
  .crowded .name {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  b {
    font-weight: 570;
    color: var(--text);
  }
</style>
