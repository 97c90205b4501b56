<script lang="ts">
  import type { ScoredLabel } from '../../../contract/serving/results.ts'

  /** Shows a local image, with the boxes of the objects that a model has found in it. */
  const { file, found = [] }: { file: File; found?: readonly ScoredLabel[] } = $props()
  let url = $state<string>()
  let width = $state(0)
  let height = $state(0)
  $effect(() => {
    const created = (url = URL.createObjectURL(file))
    return () => URL.revokeObjectURL(created)
  })
</script>

<div class="frame">
  <img src={url} alt={file.name} bind:naturalWidth={width} bind:naturalHeight={height} />
  {#each found as { label, box }, at (at)}
    {#if box && width}
      <div
        class="box"
        style:inset="{(100 * box.ymin) / height}% {100 - (100 * box.xmax) / width}% {100 -
          (100 * box.ymax) / height}% {(100 * box.xmin) / width}%"
      >
        <span>{label}</span>
      </div>
    {/if}
  {/each}
</div>

<style>
  .frame {
    position: relative;
    width: fit-content;
    overflow: hidden;
    border-radius: var(--radius-s);
  }
  img {
    display: block;
    max-width: 100%;
    max-height: 16rem;
  }
  .box {
    position: absolute;
    border: 2px solid var(--accent);
  }
  span {
    position: absolute;
    padding-inline: 0.25rem;
    background: var(--surface);
    font-size: var(--size-s);
    white-space: nowrap;
  }
</style>
