<script lang="ts">
  import { untrack } from 'svelte'
  import type { Notebook } from '../../../contract/kinds/notebook.ts'
  import { uploadNotebook } from '../../../contract/notebooks/content.ts'
  import { type Ipynb, joined } from '../../../contract/notebooks/ipynb.ts'
  import { newKey } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/notebooks.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'

  const { notebook, content, close }: { notebook: Notebook; content: Ipynb; close: () => void } = $props()
  const { api } = getConsole()
  const [{ id, resource_version }, before] = untrack(() => [notebook, content] as const)
  const cells = $state(before.cells.map((cell) => ({ ...cell, source: joined(cell.source) })))

  function add(cell_type: 'code' | 'markdown') {
    // Cells have IDs since nbformat 4.5.
    const named = Number(before['nbformat_minor']) >= 5 && { id: newKey() }
    const cell = {
      ...named,
      cell_type,
      metadata: {},
      source: '',
      ...(cell_type === 'code' && { execution_count: null, outputs: [] }),
    }
    cells.push(cell)
  }

  async function save(): Promise<undefined> {
    const body = { content: await uploadNotebook(api, `${JSON.stringify({ ...before, cells }, null, 1)}\n`) }
    await api.call('notebooks.put', {
      params: { notebook: id },
      body,
      headers: { 'if-match': `"${resource_version}"` },
    })
  }
</script>

<FormDialog title={t.editCells} {close} {save} isEditor>
  {#each cells as cell, at (cell)}
    <TextField
      label={t.cell(at + 1)}
      class={{ mono: cell.cell_type === 'code' }}
      rows={cell.source.split('\n').length + 1}
      bind:value={cell.source}
    />
    <div>
      <Button small label="{words.remove} {t.cell(at + 1)}" onclick={() => cells.splice(at, 1)}>
        {words.remove}
      </Button>
    </div>
  {/each}
  {#snippet more()}
    <Button onclick={() => add('code')}>{t.addCode}</Button>
    <Button onclick={() => add('markdown')}>{t.addText}</Button>
  {/snippet}
</FormDialog>
