<script lang="ts">
  import Info from '@lucide/svelte/icons/info'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/tasks.ts'
  import { stallWarning } from '../../ui/cluster-warnings.ts'
  import { explain } from './explain.ts'
  import Button from '../../ui/Button.svelte'
  import CodeText from '../../ui/CodeText.svelte'
  import { canRunAgain } from './actions.ts'

  const { experiment }: { experiment: Experiment } = $props()
  const why = $derived(explain(experiment))
  const { cluster, login } = getConsole()
  const mayRunAgain = $derived(canRunAgain(login, experiment) && !experiment.progress)
  const stall = $derived(experiment.state === 'Running' && stallWarning(cluster.info, experiment.id))
</script>

{#if stall}<p class="warn"><Info size={15} /><span>{stall} {t.stallHint}</span></p>{/if}
{#if why}
  <p class={{ bad: experiment.state === 'Failed', warn: why.code === 'time_limit' }}>
    <Info size={15} />
    <span>
      <CodeText text={why.text} />
      {#if why.hint}{why.hint}{/if}
      {#if why.build}<a href={href('experiment', { id: experiment.id }, { tab: 'log', build: why.build })}>
          {t.viewBuildLog}
        </a>{/if}
      {#if mayRunAgain}{#each why.remedies ?? [] as { title }, at (at)}<Button
            small
            href={href('newExperiment', undefined, { from: experiment.id, fix: String(at) })}
          >
            {title}
          </Button>{/each}{/if}
    </span>
  </p>
{/if}

<style>
  p {
    display: flex;
    gap: 0.5rem;
    margin: -0.5rem 0 1rem;
    padding: 0.5rem 0.75rem;
    border-radius: var(--radius-s);
    background: light-dark(oklch(0.945 0.008 232), oklch(0.235 0.016 248));
    color: var(--text-2);
    overflow-wrap: anywhere;
  }
  p :global(svg) {
    margin-top: 0.15rem;
  }
  a {
    color: inherit;
    text-decoration: underline;
  }
  .warn {
    background: var(--warn-soft);
    color: var(--warn);
  }
  .bad {
    background: var(--bad-soft);
    color: var(--bad);
  }
</style>
