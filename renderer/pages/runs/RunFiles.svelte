<script lang="ts">
  import type { Run } from '../../../contract/tracking/run.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/runs.ts'
  import EmptyState from '../../ui/EmptyState.svelte'
  import FileBrowser from '../../ui/files/FileBrowser.svelte'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import { runFiles } from './files.ts'
  import LoggedModels from './LoggedModels.svelte'
  import RegisterButton from './RegisterButton.svelte'
  import { libraryOf } from './subjects.ts'

  const { run, live }: { run: Run; live: boolean } = $props()
  const { api, router } = getConsole()
  const { id, name } = $derived(run.models.find((model) => model.id === router.query('model')) ?? run)
</script>

{#key id}
  <FileBrowser source={runFiles(api, id)} label={name} {live} version={live}>
    {#snippet empty()}<EmptyState title={t.noFiles}>
        <CodeBlock code="{libraryOf(run)}.log_artifact('results.csv')" />
      </EmptyState>{/snippet}
    {#snippet footer(path)}{#if path}<div class="sheet-more">
          <RegisterButton run={id} {path} />
        </div>{/if}{/snippet}
  </FileBrowser>
{/key}
{#if run.models.length}<LoggedModels {run} />{/if}
