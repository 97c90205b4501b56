<script lang="ts">
  import Package from '@lucide/svelte/icons/package'
  import { compareVersions, type Release, type Upgrade } from '../../../contract/cluster/upgrade.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/upgrade.ts'
  import { words } from '../../messages/words.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import { bytes } from '../../ui/format.ts'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'

  const { upgrade, changed }: { upgrade: Upgrade | undefined; changed: () => void } = $props()
  const { api, notices } = getConsole()
  const reading = new Reading(async () => (await api.call('releases.list', {})).items)
  const columns: Column<Release>[] = [
    { key: 'version', title: t.version, cell: version },
    { key: 'follows', title: t.upgradesFrom, cell: follows, wideOnly: true },
    { key: 'size', title: words.size, cell: size, end: true },
    { key: 'copies', title: t.replicas, cell: copies, end: true, wideOnly: true },
    { key: 'imported', title: t.importedAt, cell: imported, grow: true },
    { key: 'start', title: t.start, cell: start, quiet: true, end: true },
  ]
  const busy = $derived(upgrade?.state === 'running' || upgrade?.state === 'paused')
  const runsEverywhere = (version: string) => upgrade?.nodes.every((node) => node.version === version)
  const isNewer = (version: string) =>
    upgrade?.nodes.every((node) => compareVersions(node.version ?? '', version) <= 0)

  async function begin(version: string) {
    const call = () => api.call('upgrade.start', { body: { version } })
    await notices.outcome(call, t.started(version), t.notStarted(version))
    changed()
  }
</script>

{#snippet version(release: Release)}<b>{release.version}</b>{/snippet}
{#snippet follows({ upgrades_from }: Release)}{t.andNewer(upgrades_from)}{/snippet}
{#snippet size(release: Release)}{bytes(release.bytes)}{/snippet}
{#snippet copies(release: Release)}{release.copies}{/snippet}
{#snippet imported({ imported_at, imported_by }: Release)}
  <Time at={imported_at} relative />
  <span class="quiet">{t.importedBy(imported_by.replace(/^user:/, ''))}</span>
{/snippet}
{#snippet start(release: Release)}
  {#if runsEverywhere(release.version)}<span class="quiet">{t.runsEverywhere}</span>
  {:else if !busy && isNewer(release.version)}
    <ConfirmButton
      kind="primary"
      verb={t.start}
      label={t.toVersion(release.version)}
      title={t.startTitle(release.version)}
      effect={t.startEffect}
      act={() => begin(release.version)}
    />
  {/if}
{/snippet}

<List
  label={t.releases}
  {reading}
  what={t.loadingReleases}
  {columns}
  key={(release) => release.version}
  hint={t.releasesHint}
  empty={t.noRelease}
  command="submarine upgrade import submarine-release-VERSION.tar"
  icon={Package}
  follows="release"
/>

<style>
  .quiet {
    color: var(--text-3);
  }
</style>
