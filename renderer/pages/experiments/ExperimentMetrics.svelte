<script lang="ts">
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t as charts } from '../../messages/charts.ts'
  import { t } from '../../messages/runs.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import { loadRuns } from '../runs/load-runs.ts'
  import RunLinks from '../runs/RunLinks.svelte'
  import RunResults from '../runs/RunResults.svelte'
  import { experimentSubject, runSubject, labelled } from '../runs/subjects.ts'

  /** Shows the metrics of the runs that an experiment logged. */
  const { experiment, running }: { experiment: Experiment; running: boolean } = $props()
  const { api, router } = getConsole()
  const reading = new Reading(() => loadRuns(api, { experiment: experiment.id }, router.query('metric')))
  const subjects = $derived(labelled(reading.value?.items.toReversed().map(runSubject) ?? []))
  const partial = $derived(reading.value?.partial ?? false)
  const search = $derived(partial && router.query('metric'))
  $effect(() => {
    void search
    return poll(reading, running && !partial ? 1500 : 10_000)
  })
</script>

{#if reading.problem}<ProblemView problem={reading.problem} />{/if}
{#if reading.value}
  {const { shared } = $derived(reading.value)}
  <RunResults subjects={shared ? labelled([experimentSubject(experiment, [], shared)]) : subjects} {partial}>
    {#snippet aside()}
      {#if subjects.length > 1}
        <span class="toolbar">
          <RunLinks {subjects} most={4} />
          <Button small href={href('compare', undefined, { runs: subjects.map((run) => run.id).join() })}>
            {t.compare(subjects.length)}
          </Button>
        </span>
      {:else if subjects[0]}<Button small href={subjects[0].href}>{t.open}</Button>{/if}
    {/snippet}
  </RunResults>
{:else if !reading.problem}<Card title={charts.results}><Loading /></Card>{/if}
