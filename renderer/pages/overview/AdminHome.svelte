<script lang="ts">
  import { partsOf, percentUsed } from '../../../contract/cluster/disks.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { diskParts, t } from '../../messages/admin-home.ts'
  import { clock } from '../../state/clock.svelte.ts'
  import { bytes, localTime, unknown } from '../../ui/format.ts'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import Checklist from './Checklist.svelte'

  /** Answers what an admin asks at the start of a week. `submarine cluster status` prints the same. */
  const { api, cluster } = getConsole()
  const stored = new Reading(() => api.call('storage.disks', {}))
  $effect(() => poll(stored, 300_000))
  const daysSince = (at: string) => Math.max(0, Math.floor((clock.now - Date.parse(at)) / 86_400_000))
  const isNew = $derived(!!cluster.info && daysSince(cluster.info.created_at) < 60)

  const tiles = $derived.by(() => {
    if (!cluster.info?.summary) return []
    const {
      nodes,
      gpus,
      pending,
      fullest_disk: disk,
      last_backup,
      last_download,
      release,
    } = cluster.info.summary
    const backup = last_backup ?? last_download
    const own = stored.value?.node.find(({ name }) => disk?.has_store && name === disk.node)
    const parts =
      disk && stored.value
        ? partsOf(disk, own?.bytes).map(([part, size]) => `${diskParts[part]} ${bytes(size)}`)
        : []
    return [
      { title: t.nodesReady, at: href('nodes'), value: t.of(nodes.ready, nodes.total), note: '' },
      { title: t.gpusInUse, at: href('queue'), value: t.of(gpus.used, gpus.total), note: t.pending(pending) },
      {
        title: t.fullestDisk,
        at: href('disks'),
        value: disk ? `${percentUsed(disk)}%` : unknown,
        note: disk ? [t.freeOn(bytes(disk.free), disk.node), ...parts.slice(0, 2)].join(' · ') : '',
      },
      {
        title: t.lastBackup,
        at: href('backups'),
        value: backup ? t.daysAgo(daysSince(backup)) : t.never,
        note: last_backup ? localTime(last_backup, clock.now) : backup ? t.onlyDownloaded : '',
      },
      {
        title: t.release,
        at: href('upgrades'),
        value: release.version,
        note: t.daysOld(daysSince(release.date)),
      },
    ]
  })
</script>

<section aria-label={t.cluster}>
  {#each tiles as { title, at, value, note } (at)}
    <a href={at}><span>{title}</span><b>{value}</b><small>{note}</small></a>
  {/each}
</section>
{#if isNew}<Checklist />{/if}

<style>
  section {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(8.5rem, 1fr));
    gap: var(--gap);
  }
  a {
    display: grid;
    align-content: start;
    gap: 0.15rem;
    padding: 0.75rem 1rem;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--surface);
    color: var(--text-2);
  }
  a:hover {
    border-color: var(--line-strong);
    text-decoration: none;
  }
  b {
    font-size: var(--size-xl);
    font-weight: 600;
    color: var(--text);
  }
  small {
    font-size: var(--size-s);
    color: var(--text-3);
  }
</style>
