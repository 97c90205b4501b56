<script lang="ts">
  import { urlOf } from '../../../contract/api/client.ts'
  import { routes } from '../../../contract/api/routes.ts'
  import { filesExpiredTag } from '../../../contract/tracking/run.ts'
  import { getConsole } from '../../app/context.ts'
  import { href, projectHref } from '../../app/routes.ts'
  import { kindTitles } from '../../kinds/index.ts'
  import { t as models } from '../../messages/models.ts'
  import { t } from '../../messages/runs.ts'
  import { dataNames, t as storage } from '../../messages/storage.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import Status from '../../ui/Status.svelte'
  import Tabs from '../../ui/Tabs.svelte'
  import LoggedModels from './LoggedModels.svelte'
  import RunActions from './RunActions.svelte'
  import RunFiles from './RunFiles.svelte'
  import RunParameters from './RunParameters.svelte'
  import RunResults from './RunResults.svelte'
  import RunSummary from './RunSummary.svelte'
  import RunWarnings from './RunWarnings.svelte'
  import { labelled, runSubject } from './subjects.ts'
  import { notesTag } from './tags.ts'

  const { params }: { params: Readonly<Record<string, string>> } = $props()
  const { api, router } = getConsole()
  const id = $derived(params['id'] ?? '')
  const reading = new Reading(() => api.call('runs.get', { params: { run: id } }))
  const run = $derived(reading.value)
  const live = $derived(run?.status === 'RUNNING')
  $effect(() => poll(reading, live ? 2000 : 15_000))
  // Sharing a project does not share its experiments, and they can be deleted.
  const experiment = $derived(run?.job?.experiment)
  const job = $derived(
    experiment ? api.call('experiments.get', { params: { experiment } }).catch(() => undefined) : undefined,
  )
  const tabs = [
    { key: 'overview', title: t.overview },
    { key: 'files', title: models.files },
  ] as const
  const tab = $derived(tabs.find(({ key }) => key === router.query('tab')) ?? tabs[0])
</script>

{#if run && reading.problem?.code !== 'not_found'}
  {const subject = $derived(labelled([runSubject(run)])[0]!)}
  <PageHead title={subject.name} parent={{ title: run.project, href: projectHref(run.project) }}>
    {#snippet beside()}
      <Status state={subject.state} large />
      {#if run.deleted}<Badge tone="warn">{t.deleted}</Badge>{/if}
    {/snippet}
    {#snippet below()}{#if run.tags[notesTag]}<p class="plain-text">{run.tags[notesTag]}</p>{/if}{/snippet}
    {#snippet actions()}
      {#await job then found}
        {#if found}
          <Button href={href('experiment', { id: found.id }, { tab: 'log' })}>{t.logs}</Button>
          <Button href={href('experiment', { id: found.id }, { tab: 'artifacts' })}>{t.outputs}</Button>
        {/if}
      {/await}
      <RunActions runs={[run]} changed={() => void reading.refresh()} />
    {/snippet}
  </PageHead>
  <Tabs
    label={t.run}
    {tabs}
    current={tab.key}
    select={(key) => router.turnTo({ tab: key, path: undefined, model: undefined })}
  >
    <div class="stack">
      {#if reading.problem}<ProblemView problem={reading.problem} />{/if}
      {#if run.tags[filesExpiredTag]}<p>
          {storage.expired(dataNames.run_artifacts, run.tags[filesExpiredTag])}
        </p>{/if}
      <RunWarnings {run} />
      {#if tab.key === 'files'}<RunFiles {run} {live} />
      {:else}
        <RunSummary {run} />
        <RunResults subjects={[subject]}>
          {#snippet aside()}
            {#if subject.metrics.size}<Button
                small
                download
                href={urlOf(routes['runs.export'], { params: { run: id } })}
              >
                {t.export}
              </Button>{/if}
          {/snippet}
        </RunResults>
        <RunParameters {run} />
        {#if run.models.length}<LoggedModels {run} />{/if}
      {/if}
    </div>
  </Tabs>
{:else if reading.problem}
  <PageHead title={t.run} parent={{ title: kindTitles.projects, href: href('projects') }} />
  <ProblemView problem={reading.problem} />
{:else}<Loading />{/if}
