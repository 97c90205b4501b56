<script lang="ts">
  import { unlimitedVolumeBytes, type Volume } from '../../../contract/kinds/volume.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/volumes.ts'
  import Badge from '../../ui/Badge.svelte'
  import { bytes, unknown } from '../../ui/format.ts'
  import ResourcePage from '../ResourcePage.svelte'
  import { icon } from './icon.ts'
  import VolumeDialog from './VolumeDialog.svelte'
  import VolumeFiles from './VolumeFiles.svelte'

  const { router } = getConsole()
  const id = $derived(router.query('volume'))
  const tones = {
    idle: 'neutral',
    in_use: 'good',
    syncing: 'accent',
    unsynced: 'warn',
    unreachable: 'bad',
  } as const
  const columns = $derived([
    { key: 'bytes', title: t.used, cell: used, by: (one: Volume) => one.used_bytes },
    { key: 'state', title: t.state, cell: status },
    { key: 'location', title: t.location, cell: location },
    { key: 'files', title: t.files, cell: files },
  ])
</script>

{#snippet used(one: Volume)}{bytes(one.used_bytes)}{one.size < unlimitedVolumeBytes
    ? ` / ${bytes(one.size)}`
    : ''}{/snippet}
{#snippet status({ state, conflicts, team_writable }: Volume)}
  <Badge tone={tones[state]}>{t[state]}</Badge>
  {#if team_writable}<div><Badge tone="neutral">{t.ofTeam}</Badge></div>{/if}
  {#if conflicts.length}<Badge tone="warn">{t.conflicts(conflicts.length)}</Badge>{/if}
{/snippet}
{#snippet location(one: Volume)}
  {#if one.shared_path}
    {t.shared}
    <div class="mono path">{one.shared_path}</div>
  {:else}{one.node ?? unknown}{/if}
{/snippet}
{#snippet files(one: Volume)}
  {#if one.shared_path}{unknown}{:else}
    <a href={href('volumes', undefined, { volume: one.id })} aria-label={t.browseOne(one.id)}>{t.browse}</a>
  {/if}
{/snippet}

{#if id}
  {#key id}<VolumeFiles {id} />{/key}
{:else}
  <ResourcePage kind="volume" {icon} texts={t} {columns} live>
    {#snippet form(volume, close)}<VolumeDialog {volume} {close} />{/snippet}
  </ResourcePage>
{/if}

<style>
  .path {
    overflow-wrap: anywhere;
  }
</style>
