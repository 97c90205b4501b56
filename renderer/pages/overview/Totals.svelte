<script lang="ts">
  import type { Reservation } from '../../../contract/workload/scheduling.ts'
  import { holdsResources, isFinal } from '../../../contract/workload/states.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/overview.ts'
  import { clock } from '../../state/clock.svelte.ts'
  import { unknown } from '../../ui/format.ts'
  import { countByKind, type Work } from './my-work.ts'
  import { freeGpus, reservedForOthers, totals } from './totals.ts'

  const { work, reservations }: { work: readonly Work[]; reservations: readonly Reservation[] } = $props()
  const { cluster, login } = getConsole()
  const running = $derived(work.filter(({ state }) => state !== 'Suspended' && holdsResources(state)))
  const pending = $derived(
    work.filter(({ state }) => state !== 'Suspended' && !holdsResources(state) && !isFinal(state)),
  )
  const gpus = $derived(freeGpus(cluster.nodes, reservedForOthers(reservations, login.actor, clock.now)))
</script>

{#snippet mine(title: string, some: readonly Work[])}
  <div>
    <dt>{title}</dt>
    <dd>{some.length}</dd>
    <dd class="note">{countByKind(some)}</dd>
  </div>
{/snippet}

<dl>
  {@render mine(t.running, running)}
  {@render mine(t.pending, pending)}
  <div class="gpus">
    <dt>{t.freeGpus}</dt>
    <dd>{gpus.free}<small>{t.of(String(gpus.all))}</small></dd>
    {#each gpus.models as { model, free, nodes } (model)}
      <dd class="note">{t.freeOn(free, model, nodes.slice(0, 3).join(t.comma), nodes.length - 3)}</dd>
    {/each}
  </div>
  {#each totals(cluster.nodes) as { name, reserved, of, value } (name)}
    <div>
      <dt>{t.allocated(name)}</dt>
      <dd>
        {reserved}<small>{of === unknown ? t.noNodes : t.of(of)}</small>
        <span class="track" aria-hidden="true"><i style:translate="{(value ?? 0) * 100 - 100}%"></i></span>
      </dd>
    </div>
  {/each}
</dl>

<style>
  dl {
    display: grid;
    grid-template-columns: 1.45fr 0.95fr 1.9fr repeat(2, minmax(max-content, 0.8fr));
    /* The lines between the cells, however they wrap. */
    gap: 1px;
    overflow: hidden;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--line);
    box-shadow: var(--shadow);
  }
  div {
    min-width: 0;
    padding: 0.75rem 1rem 0.875rem;
    background: var(--surface);
  }
  dt {
    font-size: var(--size-s);
    color: var(--text-3);
  }
  dd {
    font-size: 1.25rem;
    font-weight: 590;
    line-height: 1.4;
    letter-spacing: -0.02em;
    font-variant-numeric: tabular-nums;
    white-space: nowrap;
  }
  .note {
    font-size: var(--size-s);
    font-weight: inherit;
    font-variant-numeric: normal;
    letter-spacing: 0;
    white-space: normal;
    color: var(--text-2);
  }
  small {
    margin-inline-start: 0.35rem;
    font-size: var(--size-m);
    font-weight: 420;
    letter-spacing: 0;
    color: var(--text-3);
  }
  .track {
    display: block;
    height: 3px;
    margin-top: 0.3rem;
    border-radius: 2px;
    background: var(--track);
    overflow: hidden;
  }
  i {
    display: block;
    height: 100%;
    border-radius: 2px;
    background: var(--accent);
    transition: translate 0.4s;
  }
  @media (width < 1100px) {
    dl {
      grid-template-columns: 1fr 1fr;
    }
    .gpus {
      grid-column: span 2;
    }
  }
</style>
