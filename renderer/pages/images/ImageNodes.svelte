<script lang="ts">
  import type { Image } from '../../../contract/cluster/images.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/images.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import DeleteDialog from '../../ui/DeleteDialog.svelte'
  import Dialog from '../../ui/Dialog.svelte'
  import { copiesOf, nameOf, type OnNode, placeOf, refOf } from './images.ts'
  import NodeCell from './NodeCell.svelte'

  interface Props {
    image: Image
    close: () => void
    /** Called after a pull or removal request, so that the list can be reloaded. */
    changed: () => void
  }
  const { image, close, changed }: Props = $props()
  const { api, notices } = getConsole()
  let asking = $state(false)
  const name = $derived(nameOf(image))

  async function ask(kind: 'pull' | 'evict', nodes: readonly OnNode[]) {
    // Pull by name, but evict by ID so that all of the image's names are removed.
    const body = { image: kind === 'pull' ? refOf(image) : image.id, nodes: nodes.map((on) => on.name) }
    try {
      await api.call(kind === 'pull' ? 'images.pull' : 'images.evict', { body })
    } catch (error) {
      notices.bad(kind === 'pull' ? t.notPulled(name) : t.notRemovedFromNode(name), error)
    }
    changed()
  }

  const lacking = $derived(image.nodes.filter((on) => !on.engine && placeOf(on).kind !== 'asked'))
</script>

<Dialog open title={name} {close}>
  <p class="about">
    {image.names.slice(1).join(', ')}
    <code>{image.id.slice(0, 19)}</code>, {copiesOf(image)}
  </p>
  <ul aria-label={t.nodes}>
    {#each image.nodes as on (on.node)}
      {const place = $derived(placeOf(on))}
      <li>
        <span class="node">{on.name}</span>
        <NodeCell {on} label={t.on(name, on.name)} />
        {#if place.kind !== 'asked' && place.kind !== 'coming'}
          {#if on.engine}
            <Button small label={t.removeFrom(on.name)} onclick={() => void ask('evict', [on])}>
              {words.remove}
            </Button>
          {:else}
            <Button small label={t.pullTo(on.name)} onclick={() => void ask('pull', [on])}>{t.pull}</Button>
          {/if}
        {/if}
        {#if place.why}<p class="why">{place.why}</p>{/if}
      </li>
    {/each}
  </ul>
  {#snippet actions()}
    {#if image.imported}
      <Button kind="danger" onclick={() => (asking = true)}>{t.removeFromCluster}</Button>
    {/if}
    {#if lacking.length > 1}<Button onclick={() => void ask('pull', lacking)}>{t.pullToAll}</Button>{/if}
    <Button kind="primary" onclick={close}>{t.done}</Button>
  {/snippet}
</Dialog>
{#if asking}
  <DeleteDialog
    targets={[{ kind: 'image', ref: image.id }]}
    {name}
    deleted={close}
    close={() => (asking = false)}
  >
    <p>{t.removeEffect}</p>
  </DeleteDialog>
{/if}

<style>
  .about {
    font-size: var(--size-s);
    color: var(--text-3);
  }
  ul {
    display: grid;
    max-height: 50vh;
    margin-top: 0.75rem;
    overflow-y: auto;
  }
  li {
    display: grid;
    grid-template-columns: minmax(5rem, 1fr) auto minmax(4.5rem, auto);
    align-items: center;
    gap: 0.25rem 0.75rem;
    padding: 0.35rem 0;
    border-bottom: 1px solid var(--line);
  }
  .node {
    color: var(--text);
    font-weight: 530;
  }
  .why {
    grid-column: 1 / -1;
    font-size: var(--size-s);
    color: var(--bad);
  }
</style>
