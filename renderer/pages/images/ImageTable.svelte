<script lang="ts">
  import { onDestroy } from 'svelte'
  import Package from '@lucide/svelte/icons/package'
  import type { Image } from '../../../contract/cluster/images.ts'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/images.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import { bytes, unknown } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import BuildDialog from './BuildDialog.svelte'
  import ImageNodes from './ImageNodes.svelte'
  import { allImages, copiesOf, isBusy, nameOf, summary } from './images.ts'
  import ImportDialog from './ImportDialog.svelte'
  import NodeCell from './NodeCell.svelte'
  import PullDialog from './PullDialog.svelte'
  import PushDialog from './PushDialog.svelte'

  const { api } = getConsole()
  const reading = new Reading(() => allImages(api))
  /** More nodes than these are summed up in one column. */
  const mostColumns = 5
  const images = $derived(reading.value ?? [])
  const nodes = $derived(images[0]?.nodes.map(({ node, name }) => ({ node, name })) ?? [])
  let opened = $state<string>()
  let adding = $state<'import' | 'pull' | 'build' | 'push'>()
  onUrlAction({ import: () => (adding = 'import'), pull: () => (adding = 'pull') })
  const shown = $derived(images.find(({ id }) => id === opened))
  const columns = $derived<Column<Image>[]>([
    { key: 'name', title: t.image, cell: name, by: nameOf },
    { key: 'size', title: words.size, cell: size, by: (image) => image.bytes, end: true },
    { key: 'copies', title: t.replicas, text: (image) => copiesOf(image), by: (image) => image.copies },
    { key: 'used', title: t.lastUsed, cell: used, by: (image) => image.last_used_at, wideOnly: true },
    ...(nodes.length > mostColumns
      ? [{ key: 'nodes', title: t.nodes, cell: summed }]
      : nodes.map(({ node, name: title }) => ({ key: `on ${node}`, title, cell: place }))),
    { key: 'do', title: words.edit, cell: change, quiet: true, end: true },
  ])

  // Images are not on the watch stream. Poll them, more often while a pull or removal is in progress.
  let timer: ReturnType<typeof setTimeout>
  let left = false
  async function look() {
    clearTimeout(timer)
    await reading.refresh()
    if (!left) timer = setTimeout(() => void look(), isBusy(images) ? 1000 : 5000)
  }
  void look()
  onDestroy(() => {
    left = true
    clearTimeout(timer)
  })

  function close() {
    opened = undefined
    adding = undefined
    void look()
  }
</script>

{#snippet name(image: Image)}<span class="name" title={image.names.join('\n') || image.id}>
    {nameOf(image)}
  </span>
  {#if image.names.length > 1}<Badge title={image.names.slice(1).join(', ')}>
      +{image.names.length - 1}
    </Badge>{/if}
{/snippet}
{#snippet size(image: Image)}{bytes(image.bytes)}{/snippet}
{#snippet used({ last_used_at: at }: Image)}{#if at}<Time {at} relative />{:else}{unknown}{/if}{/snippet}
{#snippet summed(image: Image)}{summary(image.nodes)}{/snippet}
{#snippet place(image: Image, key: string)}
  {const on = $derived(image.nodes.find(({ node }) => key === `on ${node}`))}
  <NodeCell {on} label={t.on(nameOf(image), on?.name ?? '')} />
{/snippet}
{#snippet change(image: Image)}<Button
    small
    label={`${words.edit} ${nameOf(image)}`}
    onclick={() => (opened = image.id)}
  >
    {words.edit}
  </Button>{/snippet}

<Card flush>
  {#if reading.value}
    <!-- This stays mounted when the list changes, so that dialogs can return the focus to it. -->
    <div class="sheet-top">
      <p>{t.imagesHint}</p>
      <div>
        <Button kind="primary" onclick={() => (adding = 'import')}>{t.importImage}</Button>
        <Button onclick={() => (adding = 'pull')}>{t.pullImage}</Button>
        <Button onclick={() => (adding = 'build')}>{t.buildImage}</Button>
        <Button onclick={() => (adding = 'push')}>{t.pushImage}</Button>
      </div>
    </div>
  {/if}
  {#if images.length}
    <Table label={t.images} rows={images} {columns} key={(image) => image.id} />
  {:else if reading.value}
    <EmptyState title={t.noImages} icon={Package} />
  {:else if !reading.problem}<Loading />{/if}
  {#if reading.problem}<ProblemView problem={reading.problem} />{/if}
</Card>
{#if shown}<ImageNodes image={shown} {close} changed={() => void look()} />{/if}
{#if adding === 'import'}<ImportDialog {close} />{/if}
{#if adding === 'pull'}<PullDialog {close} />{/if}
{#if adding === 'build'}<BuildDialog {close} />{/if}
{#if adding === 'push'}<PushDialog {close} />{/if}

<style>
  .name {
    display: inline-block;
    max-width: 24rem;
    overflow: hidden;
    text-overflow: ellipsis;
    vertical-align: bottom;
    font-weight: 530;
  }
</style>
