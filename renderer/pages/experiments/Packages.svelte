<script lang="ts">
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/environments.ts'
  import Card from '../../ui/Card.svelte'
  import { kernelNote } from './kernel-note.ts'

  /** Shows the kernels of an experiment, each with its files, its notes and the log of its build. */
  const { experiment }: { experiment: Experiment } = $props()
  const used = $derived(Object.values(experiment.spec.roles).flatMap(({ kernels = [] }) => kernels))
  const kernels = $derived(new Map(used.map((one) => [one.build ?? one.name, one])))
</script>

{#if kernels.size}
  <Card title={t.packages}>
    {#each kernels as [key, { name, build, files, notes = [] }] (key)}
      <p>
        <code>{files?.join(', ') || name}</code>
        {#if build}· <a href={href('experiment', { id: experiment.id }, { tab: 'log', build })}>
            {t.buildLog}
          </a>{/if}
      </p>
      {#each notes as note, at (at)}<p class="note">{kernelNote(note)}</p>{/each}
    {/each}
  </Card>
{/if}

<style>
  p {
    overflow-wrap: anywhere;
  }
  .note {
    color: var(--text-2);
  }
</style>
