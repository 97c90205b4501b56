<script lang="ts">
  import type { GpuState } from '../../../contract/cluster/gpu-use.ts'
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { cards, gpuStates, gpuWords } from '../../messages/nodes.ts'
  import { bytes, percent } from '../../ui/format.ts'
  import { type GpuView, gpuViews } from './nodes.ts'

  const { node }: { node: Node } = $props()
  const { cluster, login } = getConsole()
  const views = $derived(gpuViews(node))
  const states = [
    'free',
    'held',
    'foreign',
    'faulty',
    'cut',
    'unknown',
  ] as const satisfies readonly GpuState[]
  const counts = $derived(
    states
      .map((state) => ({ state, count: views.filter((view) => view.state === state).length }))
      .filter(({ count }) => count > 0),
  )
  const takesWork = $derived(
    node.liveness === 'ready' && !node.cordon && !node.unhealthy_since && login.may('experiments.create'),
  )

  /** A free GPU links to the new experiment form, an allocated GPU to its experiment, and any other to the node. */
  function linkOf({ gpu, state, tasks }: GpuView): { to: string; does: string } {
    const experiment = cluster.experimentOf(tasks[0] ?? null)
    if (experiment)
      return { to: href('experiment', { id: experiment.id }), does: cards.open(experiment.name) }
    if (state === 'free' && takesWork) {
      const query = { node: node.name, mig: gpu.mig?.profile }
      return { to: href('newExperiment', undefined, query), does: cards.startHere }
    }
    return { to: href('node', { name: node.name }), does: cards.open(node.name) }
  }
  const said = ({ gpu: { index, model, memory, mig }, state, utilization, memoryUsed }: GpuView) =>
    cards.tile(
      `GPU ${index}, ${model}${mig ? ` ${mig.profile}` : ''}`,
      gpuStates[state],
      percent(utilization),
      bytes(memoryUsed),
      bytes(memory),
    )
</script>

<div class="gpus">
  <ul aria-label={cards.gpusOf(node.name)}>
    {#each views as view (view.gpu.uuid)}
      {const { to, does } = $derived(linkOf(view))}
      {const text = $derived(`${said(view)}. ${does}`)}
      <li>
        <a class={view.state} href={to} title={text} aria-label={text}>
          <i class="load" style:translate="0 {100 - (view.utilization ?? 0)}%"></i>
          <span aria-hidden="true">{view.gpu.index}</span><i class="mark"></i>
        </a>
      </li>
    {/each}
  </ul>
  <p>
    {#each counts as { state, count } (state)}
      <span class={state}><i class="mark"></i>{gpuWords[state](count)}</span>
    {/each}
  </p>
</div>

<style>
  .gpus {
    position: relative;
    z-index: 1;
    width: max-content;
    max-width: 100%;
  }
  ul {
    display: flex;
    flex-wrap: wrap;
    gap: 4px;
    max-width: 9.75rem;
  }
  a {
    position: relative;
    display: flex;
    align-items: center;
    justify-content: center;
    gap: 3px;
    width: 2.25rem;
    height: 1.75rem;
    border: 1.5px solid var(--line-strong);
    border-radius: 5px;
    font-size: 0.6875rem;
    font-weight: 600;
    color: var(--text-2);
    overflow: hidden;
  }
  a:hover {
    text-decoration: none;
    border-color: currentColor;
  }
  .load {
    position: absolute;
    inset: 0;
    background: currentColor;
    opacity: 0.2;
    transition: translate 0.6s ease-out;
  }
  p {
    display: flex;
    flex-wrap: wrap;
    gap: 0 0.6rem;
    margin-top: 0.3rem;
    font-size: var(--size-s);
  }
  p span {
    display: inline-flex;
    align-items: center;
    gap: 0.3rem;
  }
  /* Each state also has a shape, for users who cannot distinguish the colours. */
  .mark {
    width: 7px;
    height: 7px;
    background: currentColor;
  }
  .free .mark {
    border: 1.5px solid currentColor;
    border-radius: 50%;
    background: none;
  }
  .held .mark {
    clip-path: polygon(10% 0, 100% 50%, 10% 100%);
  }
  .foreign .mark {
    clip-path: polygon(50% 0, 100% 50%, 50% 100%, 0 50%);
  }
  .faulty .mark {
    clip-path: polygon(
      0 20%,
      20% 0,
      50% 30%,
      80% 0,
      100% 20%,
      70% 50%,
      100% 80%,
      80% 100%,
      50% 70%,
      20% 100%,
      0 80%,
      30% 50%
    );
  }
  .cut .mark,
  .unknown .mark {
    height: 2px;
  }
  .free {
    color: var(--good);
  }
  a.free {
    border-color: color-mix(in oklab, var(--good) 55%, transparent);
  }
  .faulty {
    color: var(--bad);
  }
  a.faulty {
    border-color: var(--bad);
  }
  .held {
    color: var(--accent);
  }
  a.held {
    border-color: var(--accent);
    background: var(--accent-soft);
  }
  .foreign {
    color: var(--warn);
  }
  a.foreign {
    border-color: var(--warn);
    background: var(--warn-soft);
  }
  a.cut,
  a.unknown {
    border-style: dashed;
  }
</style>
