<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/overview.ts'
  import { unknown } from '../../ui/format.ts'
  import { hasPendingTasks, matches } from '../experiments/experiments.ts'
  import { totals } from './totals.ts'

  const { cluster, login } = getConsole()
  // Only admins see all experiments, but the allocated resources include every user's work.
  const seesAll = $derived(login.may('experiments.get'))
  const running = $derived(
    cluster.experiments.filter(({ state, progress }) => !progress && matches('Running', state)).length,
  )
  const queued = $derived(cluster.experiments.filter(hasPendingTasks).length)
  const all = $derived(totals(cluster.nodes))
</script>

<dl>
  <div>
    <dt>{seesAll ? t.running : t.runningForYou}</dt>
    <dd><a href={href('experiments', undefined, { state: 'Running' })}>{running}</a></dd>
  </div>
  <div>
    <dt>{seesAll ? t.queued : t.queuedForYou}</dt>
    <dd><a href={href('queue')}>{queued}</a></dd>
  </div>
  {#each all as { name, reserved, of, value } (name)}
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
    grid-template-columns: repeat(2, minmax(max-content, 0.6fr)) 1fr 1.15fr 1fr;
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
  a {
    color: inherit;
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
  @media (width < 760px) {
    dl {
      grid-template-columns: repeat(6, 1fr);
    }
    div {
      grid-column: span 2;
    }
    div:nth-child(-n + 2) {
      grid-column: span 3;
    }
  }
</style>
