<script lang="ts">
  import { diffLines } from 'diff'
  import { emptyNotebook, type Notebook } from '../../../contract/kinds/notebook.ts'
  import { readNotebook, uploadNotebook } from '../../../contract/notebooks/content.ts'
  import { sourceOf } from '../../../contract/notebooks/ipynb.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/notebooks.ts'
  import { t as common } from '../../messages/resources.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import { localTime } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import NotebookView from '../../ui/notebook/NotebookView.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'

  const { id, version, mayEdit }: { id: string; version: number; mayEdit: boolean } = $props()
  const { api, notices } = getConsole()
  const reading = new Reading(() => api.call('notebooks.versions', { params: { notebook: id } }))
  $effect(() => void (version && reading.refresh()))
  const versions = $derived(reading.value?.items ?? [])
  /** Undefined means the newest version. */
  let picked = $state<number>()
  const at = $derived(
    Math.max(
      0,
      versions.findIndex((one) => one.version === picked),
    ),
  )
  const chosen = $derived(versions[at])

  async function compare(newer: Notebook, older: Notebook | undefined) {
    const notebook = await readNotebook(api, `${id}@${newer.version}`)
    const before = older ? await readNotebook(api, `${id}@${older.version}`).then(sourceOf, () => '') : ''
    return { notebook, changes: diffLines(before, sourceOf(notebook), { timeout: 3000 }) }
  }

  async function restore({ content }: Notebook) {
    const put = async () =>
      api.call('notebooks.put', {
        params: { notebook: id },
        body: { content: content ?? (await uploadNotebook(api, emptyNotebook)) },
      })
    await notices.outcome(put, common.saved(id), t.notRestored)
    await reading.refresh()
    picked = undefined
  }
</script>

{#if chosen}
  <div class="stack">
    <div class="toolbar">
      <select
        aria-label={common.version}
        bind:value={() => at, (index) => (picked = versions[index]?.version)}
      >
        {#each versions as one, index (one.version)}
          <option value={index}>
            v{one.version} · {localTime(one.updated_at, Date.now())} · {one.updated_by.replace(/^user:/, '')}
          </option>
        {/each}
      </select>
      {#if mayEdit && at > 0}<Button onclick={() => void restore(chosen)}>{t.restore}</Button>{/if}
    </div>
    {#await compare(chosen, versions[at + 1])}<Loading />
    {:then { notebook, changes }}
      <Card>
        {#if changes?.every(({ added, removed }) => !added && !removed)}{t.sameCells}
        {:else}
          {#each changes ?? [] as { added, removed, value }, index (index)}
            <pre class={{ added, removed }}>{value
                .replace(/\n$/, '')
                .replaceAll(/^/gm, added ? '+ ' : removed ? '- ' : '  ')}</pre>
          {/each}
        {/if}
      </Card>
      <Card><NotebookView {notebook} /></Card>
    {:catch error}<ProblemView problem={problemFrom(error)} />{/await}
  </div>
{:else if reading.problem}<ProblemView problem={reading.problem} />{/if}

<style>
  pre {
    margin: 0;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  .added {
    background: var(--good-soft);
  }
  .removed {
    background: var(--bad-soft);
  }
</style>
