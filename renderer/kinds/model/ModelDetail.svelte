<script lang="ts">
  import type { Snippet } from 'svelte'
  import { urlOf } from '../../../contract/api/client.ts'
  import { limits } from '../../../contract/api/limits.ts'
  import { routes } from '../../../contract/api/routes.ts'
  import type { Model } from '../../../contract/kinds/model.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/models.ts'
  import { t as common } from '../../messages/resources.ts'
  import { tagText } from '../../pages/experiments/notes.ts'
  import Tags from '../../pages/experiments/Tags.svelte'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import FileBrowser from '../../ui/files/FileBrowser.svelte'
  import { baseName, type FileSource } from '../../ui/files/source.ts'
  import Loading from '../../ui/Loading.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import DetailPage from '../DetailPage.svelte'
  import EndpointDialog from '../endpoint/EndpointDialog.svelte'
  import Lineage from './Lineage.svelte'
  import RegisterDialog from './RegisterDialog.svelte'
  import Versions from './Versions.svelte'
  import Endpoints from './Endpoints.svelte'

  const { model, buttons }: { model: Model; buttons: Snippet } = $props()
  const { api, login, router } = getConsole()
  const reading = new Reading(() => api.call('models.versions', { params: { model: model.id } }))
  const refresh = () => void reading.refresh()
  $effect(() => poll(reading, 5000))
  const rows = $derived(reading.value?.items ?? [])
  const chosen = $derived(
    rows.find((one) => [String(one.version), ...one.aliases].includes(router.query('version'))) ?? rows[0],
  )
  const titles = { versions: t.versions, files: t.files, lineage: t.lineage, card: t.card }
  const mayEdit = $derived(login.may('models.edit_version', { ...model, belongsToTeam: true }))
  const choose = (version: number) => router.turnTo({ version: String(version), path: undefined })
  let registers = $state(false)
  let deployed = $state<string>()
  const deploy = $derived(login.may('endpoints.put') ? (ref: string) => (deployed = ref) : undefined)

  function sourceOf(version: number): FileSource {
    const params = { model: model.id, version: String(version) }
    const request = (path: string, page = {}) => ({ params, query: { path: path || undefined, ...page } })
    const url = (path: string) => urlOf(routes['models.download'], request(path))
    return {
      list: (path, page) => api.call('models.files', request(path, page)),
      fileUrl: ({ path }) => url(path),
      ...(chosen?.source.kind === 'host'
        ? { maxFileBytes: limits.hostModelDownloadBytes }
        : {
            archiveUrl: url,
            directoryRequest: (path) => ({
              name: baseName(path || model.id),
              directory: { kind: 'model', ...params, path },
            }),
          }),
    }
  }
</script>

{#snippet empty()}<EmptyState title={t.noVersions} />{/snippet}

<DetailPage list="models" title={model.id} {titles}>
  {#snippet beside()}<Tags tags={Object.entries(model.tags).map(tagText)} most={5} />{/snippet}
  {#snippet below()}<p class="plain-text">{model.description}</p>{/snippet}
  {#snippet actions()}
    {#if deploy && chosen}
      <Button kind="primary" onclick={() => deploy(`${model.id}@${chosen.version}`)}>{t.deploy}</Button>
    {/if}
    {#if mayEdit}<Button onclick={() => (registers = true)}>{t.newVersion}</Button>{/if}
    {@render buttons()}
  {/snippet}
  {#snippet children(tab)}
    <!-- Cards come from other users and from the hub, so their Markdown is shown as text. -->
    {#if tab === 'card'}<Card><p class="plain-text">{model.card || t.noCard}</p></Card>
    {:else if !chosen}
      {#if reading.value}{@render empty()}
      {:else}<Loading problem={reading.problem} />{/if}
    {:else if tab === 'versions'}
      <div class="stack">
        <Versions {model} {rows} {deploy} {refresh} /><Endpoints model={model.id} version={chosen.version} />
      </div>
    {:else}
      <div class="stack">
        <select aria-label={common.version} style:width="8rem" bind:value={() => chosen.version, choose}>
          {#each rows as { version } (version)}<option value={version}>v{version}</option>{/each}
        </select>
        {#key chosen.version}
          {#if tab === 'lineage'}<Lineage version={chosen} />
          {:else}{#if chosen.source.kind === 'host'}<p>{t.staysAt(chosen.source.path)}</p>{/if}<FileBrowser
              source={sourceOf(chosen.version)}
              label={model.name}
              {empty}
            />{/if}
        {/key}
      </div>
    {/if}
  {/snippet}
</DetailPage>
{#if registers}<RegisterDialog model={model.id} close={() => ((registers = false), refresh())} />{/if}
{#if deployed}<EndpointDialog model={deployed} close={() => (deployed = undefined)} />{/if}
