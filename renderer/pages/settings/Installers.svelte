<script lang="ts">
  import Download from '@lucide/svelte/icons/download'
  import { urlOf } from '../../../contract/api/client.ts'
  import { routes } from '../../../contract/api/routes.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/upgrade.ts'
  import Card from '../../ui/Card.svelte'
  import CopyButton from '../../ui/CopyButton.svelte'
  import { bytes } from '../../ui/format.ts'
  import { Reading } from '../../ui/read.svelte.ts'

  const { api, login } = getConsole()
  const reading = new Reading(async () => (await api.call('releases.list', {})).items)
  void reading.refresh()
  /** The release that matches the agents' version, or else the newest one, which is listed first. */
  const release = $derived(
    reading.value?.find(({ version }) => version === login.version?.version) ?? reading.value?.[0],
  )
  const files = $derived(release?.files.filter(({ kind }) => kind === 'desktop') ?? [])
</script>

<Card title={t.desktopApp}>
  <p>{t.desktopHint}</p>
  {#if release && files.length}
    <ul>
      {#each files as { name, platform, bytes: size, sha256 } (name)}
        <li>
          <a
            href={urlOf(routes['releases.file'], { params: { release: release.version, file: name } })}
            download={name}
          >
            <Download size={14} />{name}
          </a>
          <span>{platform}, {bytes(size)}</span>
          <CopyButton text={sha256} what={t.digest} />
        </li>
      {/each}
    </ul>
  {:else if reading.value}<p class="none">{t.noInstallers}</p>
  {:else if reading.problem}<p class="none">{reading.problem.message}</p>{/if}
</Card>

<style>
  ul {
    display: grid;
    gap: 0.4rem;
    margin-top: 0.75rem;
  }
  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.25rem 0.75rem;
  }
  a {
    display: inline-flex;
    align-items: center;
    gap: 0.4rem;
    overflow-wrap: anywhere;
  }
  p {
    color: var(--text-2);
  }
  span,
  .none {
    color: var(--text-3);
  }
  .none {
    margin-top: 0.75rem;
  }
</style>
