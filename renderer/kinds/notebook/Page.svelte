<script lang="ts">
  import type { Notebook } from '../../../contract/kinds/notebook.ts'
  import { t } from '../../messages/notebooks.ts'
  import { words } from '../../messages/words.ts'
  import { bytes, unknown } from '../../ui/format.ts'
  import ResourcePage from '../ResourcePage.svelte'
  import { icon } from './icon.ts'
  import NotebookDetail from './NotebookDetail.svelte'
  import NotebookDialog from './NotebookDialog.svelte'
  import Sessions from './Sessions.svelte'

  const columns = [
    { key: 'file', title: t.file, cell: file, wideOnly: true },
    { key: 'size', title: words.size, cell: size, end: true },
  ]
</script>

{#snippet file(one: Notebook)}{one.path ?? unknown}{/snippet}
{#snippet size(one: Notebook)}{bytes(one.bytes)}{/snippet}

<ResourcePage kind="notebook" {icon} texts={t} {columns} live>
  {#snippet form(notebook, close)}<NotebookDialog {notebook} {close} />{/snippet}
  {#snippet detail(notebook, buttons, refresh)}<NotebookDetail {notebook} {buttons} {refresh} />{/snippet}
  <Sessions />
</ResourcePage>
