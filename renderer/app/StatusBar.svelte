<script lang="ts">
  import Crown from '@lucide/svelte/icons/crown'
  import { gpuFault } from '../../contract/cluster/gpu-use.ts'
  import { connections, t } from '../messages/app.ts'
  import { t as ui } from '../messages/ui.ts'
  import { clusterProblems } from '../pages/overview/problems.ts'
  import { downloads } from '../state/downloads.svelte.ts'
  import { bytes } from '../ui/format.ts'
  import { getConsole } from './context.ts'
  import { href } from './routes.ts'
  import ProgressItem from './ProgressItem.svelte'
  import { nodeState } from '../../contract/cluster/node-state.ts'

  const { batches, cluster, login, uploads } = getConsole()
  const ready = $derived(cluster.nodes.filter((node) => nodeState(node) === 'ready' && !node.cordon).length)
  const withheld = $derived(
    cluster.nodes.flatMap((node) => node.inventory?.gpus.filter((gpu) => gpuFault(node, gpu)) ?? []).length,
  )
  const hasBackupWarning = $derived(
    cluster.info?.warning_texts?.some((text) => text?.key.startsWith('warning.backup')),
  )
  const reader = $derived({ isAdmin: login.isAdmin, demo: login.version?.demo ?? false })
  const warnings = $derived(
    clusterProblems(cluster.nodes, cluster.info, reader).filter(({ tone }) => tone !== 'info').length,
  )
</script>

<footer>
  <span class={['connection', cluster.connection]} role="status">
    <i></i>{connections[cluster.connection]}
  </span>
  {#if cluster.withoutLeader}<span class="old" title={t.staleHint}>{t.stale}</span>{/if}
  {#if cluster.loaded}
    <a href={href('nodes')}>{t.nodesReady(ready, cluster.nodes.length)}</a>
  {/if}
  {#if login.isAdmin && cluster.info?.leader}
    <span class="leader" title={t.leader}>
      <Crown size={12} />{cluster.nodeName(cluster.info.leader)}
    </span>
  {/if}
  {#if cluster.info?.leader && cluster.loaded && cluster.connection === 'live'}
    {const mayFail = $derived(login.isAdmin && cluster.info.voters > 1 ? cluster.info.may_fail : undefined)}
    {#if withheld}<a class="wide" href={href('overview')}>{t.gpusUnavailable(withheld)}</a>
    {:else if hasBackupWarning}<a class="wide" href={href('overview')}>{t.backupWarning}</a>
    {:else if mayFail === 0}<span class="wide">{t.noFaultTolerance}</span>
    {:else if ready < cluster.nodes.length}<span class="wide">{t.degraded}</span>
    {:else if !warnings && !cluster.info.summary?.risks.length}<span class="wide">
        {mayFail ? t.faultTolerance(mayFail) : t.healthy}
      </span>{/if}
    {#if warnings}<a class="wide warnings" href={href('overview')}>{t.warnings(warnings)}</a>{/if}
  {/if}
  <span class="space"></span>
  {#each uploads.items as { name, sent, size, wait, stop } (stop)}
    <ProgressItem
      label={t.uploading(name)}
      {name}
      done={sent}
      of={size}
      note={wait
        ? `${ui[wait.stage]} ${Math.floor((100 * wait.bytes) / wait.total)} %`
        : sent < size
          ? `${Math.floor((100 * sent) / size)} %`
          : t.storing}
      stopLabel={t.cancelUpload(name)}
      {stop}
    />
  {/each}
  {#each downloads.items as { id, name, bytes: done, total, isWaiting } (id)}
    <ProgressItem
      label={t.downloading(name)}
      {name}
      done={total === null ? undefined : done}
      of={total ?? 0}
      note={isWaiting ? t.downloadWaiting : total ? ui.sentOf(bytes(done), bytes(total)) : bytes(done)}
      stopLabel={t.cancelDownload(name)}
      stop={() => downloads.cancel(id)}
    />
  {/each}
  {#each batches.items as { title, done, of, stop } (stop)}
    <ProgressItem
      label={title}
      name={title}
      {done}
      {of}
      note={t.doneOf(done, of)}
      stopLabel={t.stopBatch(title)}
      {stop}
    />
  {/each}
  {#if login.version}
    {#if login.version.demo}<span class="demo">{t.demo}</span>{/if}
    <span class="wide">{t.servedBy(login.version.node.name)}</span>
    <span>v{login.version.version}</span>
  {/if}
</footer>

<style>
  footer {
    display: flex;
    align-items: center;
    gap: 1.125rem;
    height: 1.75rem;
    padding: 0 1rem;
    border-top: 1px solid var(--line);
    background: var(--sidebar);
    font-size: 0.71875rem;
    color: var(--text-3);
    white-space: nowrap;
    overflow: hidden;
  }
  a {
    color: inherit;
  }
  .connection,
  .leader {
    display: inline-flex;
    align-items: center;
    gap: 0.4rem;
  }
  i {
    width: 7px;
    height: 7px;
    border-radius: 50%;
    background: var(--warn-fill);
  }
  .live i {
    background: var(--good-fill);
  }
  .lost {
    color: var(--bad);
  }
  .lost i {
    background: var(--bad-fill);
  }
  .old,
  .warnings,
  .demo {
    padding: 0 0.4rem;
    border-radius: 3px;
    background: var(--warn-soft);
    color: var(--warn);
  }
  .demo {
    background: var(--accent-soft);
    color: var(--accent);
  }
  .space {
    flex: 1;
  }
  @media (width < 900px) {
    .wide {
      display: none;
    }
  }
</style>
