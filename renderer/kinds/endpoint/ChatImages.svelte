<script lang="ts">
  import X from '@lucide/svelte/icons/x'
  import { t } from '../../messages/endpoints.ts'
  import Button from '../../ui/Button.svelte'
  import type { ChatImage } from './chat-images.ts'

  const { images, onremove }: { images: readonly ChatImage[]; onremove?: (at: number) => void } = $props()
</script>

{#if images.length}
  <div class="toolbar">
    {#each images as { name, url }, at (at)}
      <div class="image">
        <img src={url} alt={name} />
        {#if onremove}<Button
            small
            kind="quiet"
            icon={X}
            label={t.removeImage(name)}
            onclick={() => onremove(at)}
          />{/if}
      </div>
    {/each}
  </div>
{/if}

<style>
  .image {
    display: flex;
    align-items: start;
    margin-block: 0.25rem;
  }
  img {
    max-width: 12rem;
    max-height: 7rem;
    border: 1px solid var(--line-strong);
    border-radius: var(--radius-s);
  }
</style>
