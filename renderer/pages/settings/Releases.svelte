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
  import ImportRelease from './ImportRelease.svelte'

  const { upgrade, changed }: { upgrade: Upgrade | undefined; changed: () => void } = $props()
  const { api, notices } = getConsole()
  const reading = new Reading(async () => (await api.call('releases.list', {})).items)
  const columns: Column<Release>[] = [
    { key: 'version', title: t.version, cell: version },
    { key: 'follows', title: t.upgradesFrom, cell: follows, wideOnly: true },
    { key: 'size', title: words.size, text: (release) => bytes(release.bytes), end: true },
    { key: 'copies', title: t.replicas, text: (release) => release.copies, end: true, wideOnly: true },
    { key: 'imported', title: t.importedAt, cell: imported, grow: true },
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
{#snippet imported({ imported_at, imported_by }: Release)}
  <Time at={imported_at} relative />
  <span class="muted">{t.importedBy(imported_by.replace(/^user:/, ''))}</span>
{/snippet}
{#snippet actions(release: Release)}
  {#if runsEverywhere(release.version)}<span class="muted">{t.runsEverywhere}</span>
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
  {columns}
  key={(release) => release.version}
  hint={t.releasesHint}
  empty={t.noRelease}
  icon={Package}
  follows="release"
  create={t.importRelease}
  {actions}
>
  {#snippet form(close)}<ImportRelease {close} />{/snippet}
</List>
