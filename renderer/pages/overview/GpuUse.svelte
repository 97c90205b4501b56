<script lang="ts">
  import { type GpuGroup, gpuRanges } from '../../../contract/cluster/gpu-use.ts'
  import type { GpuHolder, Node } from '../../../contract/cluster/nodes.ts'
  import { experimentOfTask } from '../../../contract/workload/tasks.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { localized } from '../../messages/localized.ts'
  import { t as nodes } from '../../messages/nodes.ts'
  import { kinds, t } from '../../messages/overview.ts'
  import { clock } from '../../state/clock.svelte.ts'
  import { dayOf, hourOf, timeLimit } from '../../ui/format.ts'

  interface Props {
    node: Node
    group: GpuGroup
    /** Set if the whole node is reserved for other users. */
    isReserved: boolean
    /** Set if the node has GPUs of several models. */
    withModel: boolean
  }
  const { node, group, isReserved, withModel }: Props = $props()
  const { login } = getConsole()
  const state = $derived(isReserved && group.state === 'free' ? 'reserved' : group.state)
  const { gpus, model, holder, task = '', users = [], fault } = $derived(group)

  const linkOf = ({ kind, owner, name }: GpuHolder) =>
    kind === 'replica'
      ? href('endpoints', undefined, { endpoint: `${owner}/${name}` })
      : href('experiment', { id: experimentOfTask(task) })

  function until({ ends_at, limit_seconds, idle_stop_seconds: idle }: GpuHolder): string {
    const end = Date.parse(ends_at ?? '')
    const day = ends_at && dayOf(end) !== dayOf(clock.now) ? `${dayOf(end)} ` : ''
    const limit = ends_at ? t.until(day + hourOf(end)) : limit_seconds && t.upTo(timeLimit(limit_seconds))
    if (!idle) return limit || t.noTimeLimit
    return limit ? t.orIdle(limit, timeLimit(idle)) : t.untilIdle(timeLimit(idle))
  }
</script>

<li class={state}>
  <span class="indexes">GPU {gpuRanges(gpus)}</span>
  <span class="use">
    <span>
      {#if holder}
        <strong>{holder.owner}</strong>
        · {kinds[holder.kind]}
        {#if holder.name}<a href={linkOf(holder)}>{holder.name}</a>{/if}
      {:else if state === 'free' && login.may('experiments.create')}
        <a
          href={href('newExperiment', undefined, { node: node.name, mig: gpus[0]?.mig?.profile })}
          title={t.startOn(node.name)}
        >
          {t.free(gpus.length)}
        </a>
      {:else if state === 'free'}{t.free(gpus.length)}
      {:else if state === 'foreign'}{#if users.length}<strong>{users.join(', ')}</strong> ·{/if}
        {t.foreign}
      {:else if state === 'held'}{task}
      {:else}{t[state]}{/if}
      {#if withModel}<small>{model}</small>{/if}
    </span>
    {#if holder}<small class="end">{until(holder)}</small>
    {:else if state === 'faulty'}<small>{fault ? localized(fault) : nodes.notInPool}</small>{/if}
  </span>
</li>

<style>
  li {
    display: grid;
    grid-column: span 2;
    grid-template-columns: subgrid;
    align-items: baseline;
  }
  .indexes {
    padding: 0 0.3rem;
    border: 1px solid currentColor;
    border-radius: 4px;
    font-size: 0.6875rem;
    font-weight: 600;
    text-align: center;
    color: var(--tone, var(--text-2));
  }
  .use {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    justify-content: space-between;
    gap: 0 0.5rem;
    overflow-wrap: anywhere;
    color: var(--text-2);
  }
  strong {
    font-weight: 560;
    color: var(--text);
  }
  a {
    font-weight: 560;
  }
  .held a {
    text-decoration: underline;
    text-decoration-color: color-mix(in oklab, currentcolor 45%, transparent);
    text-underline-offset: 2px;
    font-weight: inherit;
  }
  small {
    font-size: var(--size-s);
    color: var(--text-3);
  }
  .end {
    margin-inline-start: auto;
  }
  .free,
  .free :is(a, .use) {
    --tone: var(--good);
    color: var(--good);
  }
  .held {
    --tone: var(--accent);
  }
  .foreign {
    --tone: var(--warn);
  }
  .faulty {
    --tone: var(--bad);
  }
</style>
