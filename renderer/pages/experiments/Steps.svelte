<script lang="ts">
  import Circle from '@lucide/svelte/icons/circle'
  import CircleCheck from '@lucide/svelte/icons/circle-check'
  import CircleDot from '@lucide/svelte/icons/circle-dot'
  import CircleStop from '@lucide/svelte/icons/circle-stop'
  import CircleX from '@lucide/svelte/icons/circle-x'
  import type { Experiment } from '../../../contract/index.ts'
  import { href } from '../../app/routes.ts'
  import { stepNames, stepStates, t } from '../../messages/steps.ts'
  import { buildsOf, type StepName, stepsOf } from './steps.ts'

  /** Shows how far an experiment has come. Each step links to its log. */
  const { experiment }: { experiment: Experiment } = $props()
  const icons = { todo: Circle, active: CircleDot, done: CircleCheck, failed: CircleX, stopped: CircleStop }
  // The agent writes its notes on the image and the inputs into the task's log.
  const tabs = { packages: 'log', queue: 'events', inputs: 'log', run: 'log', save: 'artifacts' }
  const linkOf = (name: StepName) =>
    href(
      'experiment',
      { id: experiment.id },
      { tab: tabs[name], build: name === 'packages' ? buildsOf(experiment).at(-1) : undefined },
    )
</script>

<ol aria-label={t.steps}>
  {#each stepsOf(experiment) as { name, state } (name)}
    {const Icon = $derived(icons[state])}
    <li class={state} aria-current={state === 'active' ? 'step' : undefined}>
      <a href={linkOf(name)}><Icon size={15} aria-label={stepStates[state]} />{stepNames[name]}</a>
    </li>
  {/each}
</ol>

<style>
  ol {
    display: flex;
    flex-wrap: wrap;
    gap: 0.4rem 0.5rem;
    margin-bottom: 0.875rem;
  }
  li,
  a {
    display: flex;
    align-items: center;
    gap: 0.4rem;
  }
  li + li::before {
    content: '';
    width: 1.25rem;
    border-top: 1px solid var(--line-strong);
  }
  a {
    color: var(--text-2);
  }
  .todo a {
    color: var(--text-3);
  }
  .active a {
    font-weight: 560;
    color: var(--accent);
  }
  .failed a {
    font-weight: 560;
    color: var(--bad);
  }
  .done :global(svg) {
    color: var(--good);
  }
</style>
