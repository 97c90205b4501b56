<script lang="ts">
  import CircleCheck from '@lucide/svelte/icons/circle-check'
  import Hourglass from '@lucide/svelte/icons/hourglass'
  import TriangleAlert from '@lucide/svelte/icons/triangle-alert'
  import ProblemView from '../../ui/ProblemView.svelte'
  import RichText from '../../ui/RichText.svelte'
  import { sentence } from '../../ui/sentence.ts'
  import { dryRunSummary } from './dry-run.ts'
  import type { NewExperiment } from './new-experiment.svelte.ts'
  import { render } from '../../../contract/messages/cluster.ts'
  import { language } from '../../messages/language.ts'
  import { inFormWords } from '../../ui/without-commands.ts'

  const { form }: { form: NewExperiment } = $props()
  const rest = $derived(form.errors.rest)
  const answer = $derived(form.plan === undefined ? undefined : dryRunSummary(form.plan))
  const sources = $derived(form.sourceNotes.map(sentence))
  const chosen = $derived(
    Object.values(form.plannedRoles).flatMap(
      ({ job_script }) => job_script?.notes.map((note) => render(note, language)) ?? [],
    ),
  )
  const needsSlurm = $derived(
    Object.values(form.plannedRoles).some(({ job_script }) =>
      job_script?.notes.some(({ key }) => key === 'script.calls'),
    ),
  )
</script>

{#if form.problem}<ProblemView
    problem={{ code: form.problem.code, message: form.problem.message, hint: inFormWords(form.problem.hint) }}
  />{/if}
{#if rest.length}
  <ul role="alert">
    {#each rest as { pointer, message }, at (at)}<li>
        <code>{pointer || '/'}</code>
        {message}
      </li>{/each}
  </ul>
{/if}
{#if answer}
  <p role="status" class={{ warns: answer.waits || needsSlurm }}>
    {#if answer.waits}<Hourglass size={16} />
    {:else if needsSlurm}<TriangleAlert size={16} />
    {:else}<CircleCheck size={16} />{/if}
    <span>
      {answer.text}
      {#each [...sources, ...answer.notes, ...chosen] as note, at (at)}<span class="note">
          <RichText text={note} />
        </span>{/each}
    </span>
  </p>
{/if}

<style>
  ul,
  p {
    padding: 0.6rem 0.875rem;
    border-radius: var(--radius);
    background: var(--bad-soft);
    color: var(--bad);
  }
  p {
    display: flex;
    align-items: center;
    gap: 0.5rem;
    background: var(--good-soft);
    color: var(--good);
  }
  .note {
    display: block;
    margin-top: 0.25rem;
    color: var(--text-2);
  }
  p.warns {
    background: var(--warn-soft);
    color: var(--warn);
  }
</style>
