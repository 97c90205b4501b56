<script lang="ts">
  import { shownState } from '../../../contract/workload/tasks.ts'
  import type { WorkloadDataKind } from '../../../contract/cluster/retention.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/experiments.ts'
  import { dataNames, t as storage } from '../../messages/storage.ts'
  import { t as terminal } from '../../messages/terminal.ts'
  import { t as unsavedTexts } from '../../messages/unsaved.ts'
  import { FullExperiments } from '../../state/full-experiments.svelte.ts'
  import Button from '../../ui/Button.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import Status from '../../ui/Status.svelte'
  import Tabs from '../../ui/Tabs.svelte'
  import FlowArtifacts from '../flows/FlowArtifacts.svelte'
  import FlowOverview from '../flows/FlowOverview.svelte'
  import TerminalTab from '../terminal/TerminalTab.svelte'
  import ArtifactsTab from './ArtifactsTab.svelte'
  import EventsTab from './EventsTab.svelte'
  import { isWaiting } from './experiments.ts'
  import ExperimentActions from './ExperimentActions.svelte'
  import ExperimentLine from './ExperimentLine.svelte'
  import LogTab from './LogTab.svelte'
  import Notes from './Notes.svelte'
  import OverviewTab from './OverviewTab.svelte'
  import SpecTab from './SpecTab.svelte'
  import StateReason from './StateReason.svelte'
  import UnsavedTab from './UnsavedTab.svelte'
  import TransferProgress from './TransferProgress.svelte'
  import { t as steps } from '../../messages/steps.ts'
  import { isJob } from './actions.ts'
  import Steps from './Steps.svelte'
  import Missing from '../../ui/Missing.svelte'

  const { params }: { params: Readonly<Record<string, string>> } = $props()
  const { api, cluster, router } = getConsole()
  const id = $derived(params['id'] ?? '')
  const full = new FullExperiments(api, cluster, () => [id])
  const experiment = $derived(full.get(id))
  const problem = $derived(full.problem(id))
  // Pending reasons and "Used by" link to workloads of every kind. A replica is shown on its endpoint's page.
  $effect(() => {
    if (!experiment?.id.startsWith('rep-')) return
    router.go(href('endpoints', undefined, { endpoint: `${experiment.owner}/${experiment.name}` }), true)
  })

  const isBuild = $derived(!!experiment?.id.startsWith('bld-'))
  const files = $derived(experiment?.tasks.reduce((sum, task) => sum + (task.artifacts?.files ?? 0), 0))
  const unsaved = $derived(
    experiment?.tasks.flatMap((task) => task.unsaved ?? []).reduce((sum, one) => sum + one.files, 0),
  )
  const allTabs = $derived([
    { key: 'overview', title: t.overview },
    { key: 'log', title: t.log },
    { key: 'artifacts', title: t.artifacts, note: files ? String(files) : undefined },
    { key: 'unsaved', title: unsavedTexts.tab, note: String(unsaved) },
    { key: 'events', title: t.events },
    { key: 'terminal', title: terminal.terminal },
    { key: 'spec', title: t.spec },
  ] as const)
  // A step that registers or deploys a model has neither tasks nor children.
  const withoutTasks = $derived(
    experiment?.progress ? ['overview', 'artifacts', 'events', 'spec'] : ['events'],
  )
  const tabs = $derived(
    allTabs
      .filter(({ key }) => experiment?.tasks.length || withoutTasks.includes(key))
      .filter(({ key }) => !isBuild || ['log', 'events', 'spec'].includes(key))
      .filter(({ key }) => key !== 'unsaved' || unsaved)
      .filter(({ key }) => key !== 'terminal' || !experiment?.spec.cluster),
  )
  const current = $derived(tabs.find(({ key }) => key === router.query('tab'))?.key ?? tabs[0]!.key)
  const panels = {
    overview: OverviewTab,
    log: LogTab,
    artifacts: ArtifactsTab,
    unsaved: UnsavedTab,
    events: EventsTab,
    terminal: TerminalTab,
    spec: SpecTab,
  }
  const shownData: Partial<Record<string, WorkloadDataKind>> = { log: 'logs', artifacts: 'outputs' }
  const data = $derived(shownData[current])
  const flowPanels = { ...panels, overview: FlowOverview, artifacts: FlowArtifacts }
  const Panel = $derived((experiment?.progress ? flowPanels : panels)[current])
</script>

{#if experiment}
  <PageHead
    title={isBuild ? steps.buildOf(experiment.name) : experiment.name}
    parent={{ title: t.experiments, href: href('experiments') }}
  >
    {#snippet beside()}
      {#if isBuild && experiment.state === 'Succeeded'}<span class="muted">{steps.built}</span>{:else}<Status
          state={shownState(experiment)}
          large
          {...experiment.stop_requested && !experiment.finished_at ? { note: t.isStopping } : {}}
        />{/if}
    {/snippet}
    {#snippet below()}<ExperimentLine {experiment} /><TransferProgress of={experiment} /><Notes
        {experiment}
      />{/snippet}
    {#snippet actions()}<ExperimentActions {experiment} />{/snippet}
  </PageHead>
  {#if isJob(experiment) && experiment.tasks.length}<Steps {experiment} />{/if}
  {#if current !== 'overview' || experiment.progress || !isWaiting(experiment)}<StateReason
      {experiment}
    />{/if}
  <Tabs
    label={t.tabs}
    {tabs}
    {current}
    select={(key) => router.turnTo({ tab: key === 'overview' ? undefined : key, build: undefined })}
  >
    {#if data && experiment.expired?.[data]}
      <EmptyState title={storage.expired(dataNames[data], experiment.expired[data])}>
        {storage.pinHint}
      </EmptyState>
    {:else}<Panel {experiment} />{/if}
  </Tabs>
{:else if problem?.code === 'not_found'}
  <Missing kind="experiment" {id}>
    <EmptyState page title={t.notFound}>
      {t.notFoundHint}
      {#snippet actions()}<Button href={href('experiments')}>{t.allExperiments}</Button>{/snippet}
    </EmptyState>
  </Missing>
{:else}<Loading {problem} />{/if}
