<script lang="ts" generics="S extends { name: string; needs?: readonly string[] }">
  import { graphlib, layout } from '@dagrejs/dagre'
  import { Background, Controls, MarkerType, SvelteFlow } from '@xyflow/svelte'
  import '@xyflow/svelte/dist/style.css'
  import type { Snippet } from 'svelte'
  import { t } from '../../messages/flows.ts'
  import StepNode from './StepNode.svelte'

  interface Props {
    steps: readonly S[]
    /** Shown below the name of a step. */
    detail: Snippet<[step: S]>
    /** Returns what a click on a step does, or undefined if it does nothing. */
    action: (step: S) => (() => void) | undefined
    /** If set, the user can drag links between steps. */
    link?: (step: S, need: string) => void
  }
  const { steps, detail, action, link }: Props = $props()
  const size = { width: 168, height: 62 }
  const byName = $derived(new Map(steps.map((step) => [step.name, step])))
  // The layout and the viewport change with the steps and links, but not with their states.
  const shape = $derived(
    JSON.stringify(steps.map(({ name, needs = [] }) => [name, needs.filter((need) => byName.has(need))])),
  )
  const { nodes, edges } = $derived(arrange(JSON.parse(shape) as [string, string[]][]))
  const height = $derived(Math.min(560, Math.max(240, ...nodes.map(({ position }) => position.y + 120))))
  const fitViewOptions = { maxZoom: 1 }
  const ariaLabelConfig = {
    'controls.zoomIn.ariaLabel': t.zoomIn,
    'controls.zoomOut.ariaLabel': t.zoomOut,
    'controls.fitView.ariaLabel': t.fitView,
  }

  function arrange(all: [name: string, needs: string[]][]) {
    const graph = new graphlib.Graph().setGraph({ rankdir: 'LR', nodesep: 24, ranksep: 56 })
    const nodes = all.map(([id]) => ({
      id,
      type: 'step',
      data: { content },
      ...size,
      position: { x: 0, y: 0, ...size },
    }))
    const edges = all.flatMap(([target, needs]) =>
      needs.map((source) => ({
        id: `${source}/${target}`,
        source,
        target,
        ariaLabel: t.link(target, source),
        markerEnd: { type: MarkerType.ArrowClosed },
      })),
    )
    // The prefix allows names such as "constructor", because dagre uses them as keys of plain objects.
    for (const { id, position } of nodes) graph.setNode(`/${id}`, position)
    for (const { source, target } of edges) graph.setEdge(`/${source}`, `/${target}`, {})
    layout(graph)
    return { nodes, edges }
  }
</script>

{#snippet content(name: string)}
  {const step = $derived(byName.get(name))}
  {#if step}
    <button type="button" class="nopan" title={name} disabled={!action(step)} onclick={action(step)}>
      <strong>{name}</strong>
      <span>{@render detail(step)}</span>
    </button>
  {/if}
{/snippet}

<div style:height="{height}px" class={{ editable: link }}>
  {#key shape}
    <SvelteFlow
      {nodes}
      {edges}
      nodeTypes={{ step: StepNode }}
      fitView
      {fitViewOptions}
      {ariaLabelConfig}
      minZoom={0.05}
      nodesConnectable={!!link}
      nodesDraggable={false}
      nodesFocusable={false}
      edgesFocusable={false}
      elementsSelectable={false}
      zoomOnScroll={false}
      preventScrolling={false}
      deleteKey={null}
      panActivationKey={null}
      defaultMarkerColor={null}
      isValidConnection={({ source, target }) => source !== target}
      onbeforeconnect={({ source, target }) => void link?.(byName.get(target)!, source)}
    >
      <Background />
      <Controls showLock={false} orientation="horizontal" {fitViewOptions} />
    </SvelteFlow>
  {/key}
</div>

<style>
  div {
    overflow: hidden;
    border-radius: var(--radius);
    --xy-background-color: var(--sunken);
    --xy-background-pattern-color: var(--line-strong);
    --xy-edge-stroke: var(--text-3);
    --xy-edge-stroke-width: 1.5;
    --xy-handle-background-color: transparent;
    --xy-handle-border-color: transparent;
    --xy-controls-button-background-color: var(--surface);
    --xy-controls-button-background-color-hover: var(--hover);
    --xy-controls-button-border-color: var(--line);
    --xy-attribution-background-color: transparent;
  }
  div :global(.svelte-flow__attribution a) {
    color: var(--text-2);
  }
  .editable :global(.svelte-flow__handle) {
    width: 12px;
    height: 12px;
    background: var(--accent);
  }
  button {
    width: 100%;
    height: 100%;
    padding: 0 0.875rem;
    border: 1px solid var(--line-strong);
    border-radius: var(--radius);
    background: var(--surface);
    box-shadow: var(--shadow);
    color: var(--text);
    text-align: start;
    pointer-events: all;
  }
  button:disabled {
    border-style: dashed;
  }
  button:enabled:hover {
    border-color: var(--accent);
    cursor: pointer;
  }
  button > * {
    display: block;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  span {
    color: var(--text-2);
  }
</style>
