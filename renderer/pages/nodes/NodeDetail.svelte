<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/nodes.ts'
  import { FullExperiments } from '../../state/full-experiments.svelte.ts'
  import { clock } from '../../state/clock.svelte.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import Status from '../../ui/Status.svelte'
  import { timeSpan } from '../../ui/format.ts'
  import TaskTable from '../experiments/TaskTable.svelte'
  import { isFinal } from '../../../contract/workload/states.ts'
  import AgentLog from './AgentLog.svelte'
  import GpuTable from './GpuTable.svelte'
  import NodeBadges from './NodeBadges.svelte'
  import NodeFacts from './NodeFacts.svelte'
  import NodeHistory from './NodeHistory.svelte'
  import NodeLoad from './NodeLoad.svelte'
  import GpuProcesses from './GpuProcesses.svelte'
  import NodeActions from './NodeActions.svelte'
  import NodeNotices from './NodeNotices.svelte'
  import { nodeState } from '../../../contract/cluster/node-state.ts'

  const { params }: { params: Readonly<Record<string, string>> } = $props()
  const { api, cluster, router, login } = getConsole()
  const node = $derived(cluster.nodeNamed(params['name'] ?? ''))
  // Redirect to the new URL if the node is renamed.
  let id: string | undefined
  $effect(() => {
    const renamed = node ? undefined : cluster.nodes.find((one) => one.id === id)
    if (renamed) router.go(href('node', { name: renamed.name }), true)
    id = node?.id ?? id
  })
  const here = $derived(node?.workloads ?? [])
  const full = new FullExperiments(api, cluster, () => here)
  const tasks = $derived(
    here
      .flatMap((one) => full.get(one)?.tasks ?? [])
      .filter((task) => task.node === node?.id && !isFinal(task.state)),
  )
  // A task that has just started or ended may be missing from one of the two sources.
  const isCurrent = $derived(here.every((one) => tasks.some((task) => task.workload === one)))
  const others = $derived(isCurrent ? Math.max(0, (node?.tasks ?? 0) - tasks.length) : 0)
  const parent = { title: t.nodes, href: href('nodes') }
  const silence = $derived.by(() => {
    if (!node || node.liveness === 'ready' || node.silent_ms === null) return undefined
    // A new leader measures `silent_ms` only from its election.
    const lost = node.unreachable_since ? clock.now - Date.parse(node.unreachable_since) : 0
    return t.noResponseFor(timeSpan(Math.max(node.silent_ms, lost) / 1000))
  })
</script>

{#if node}
  <PageHead title={node.name} {parent}>
    {#snippet beside()}
      <Status state={nodeState(node)} large {...silence ? { note: silence } : {}} />
      <NodeBadges {node} role />
    {/snippet}
    {#snippet actions()}{#if login.may('nodes.edit')}<NodeActions {node} />{/if}{/snippet}
  </PageHead>
  <div class="stack">
    <NodeNotices {node} />
    <NodeLoad {node} />
    <NodeHistory {node} />
    {#if node.inventory?.gpus.length}<GpuTable {node} /><GpuProcesses {node} />{/if}
    <Card title={t.tasks} flush>
      {#snippet aside()}<a href={href('events', undefined, { q: node.name })}>{t.viewEvents}</a>{/snippet}
      {#if tasks.length}
        <TaskTable {tasks} nameOf={(workload) => full.get(workload)?.name} />
      {/if}
      {#if others}<p class="none">{t.othersTasks(others)}</p>
      {:else if !tasks.length && !node.tasks}<p class="none">{t.noTask}</p>{/if}
    </Card>
    <NodeFacts {node} />
    {#if login.may('nodes.log')}<AgentLog {node} />{/if}
  </div>
{:else if cluster.loaded}
  <EmptyState page title={t.notFound(params['name'])}>
    {#snippet actions()}<Button href={href('nodes')}>{t.allNodes}</Button>{/snippet}
  </EmptyState>
{:else}<Loading />{/if}

<style>
  .none {
    padding: 0.5rem 1rem 1rem;
    color: var(--text-3);
  }
</style>
