<script lang="ts">
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/runs.ts'
  import { fileUrl, type ImageSeries } from './files.ts'

  const { run, key, frames }: ImageSeries & { run: string } = $props()
  /** Undefined follows the newest image. */
  let chosen = $state<number>()
  const last = $derived(frames.length - 1)
  const index = $derived(Math.min(chosen ?? last, last))
  const { path, step } = $derived(frames[index]!)
</script>

<figure>
  <h3 class="plain-text">{key}</h3>
  <a href={href('run', { id: run }, { tab: 'files', path })}
    ><img src={fileUrl(run, path)} alt={key} loading="lazy" /></a
  >
  {#if step !== undefined}
    <figcaption class="toolbar number">
      <input
        type="range"
        max={last}
        hidden={!last}
        style:flex="1"
        aria-label={t.stepOf(key)}
        aria-valuetext={t.step(step)}
        bind:value={() => index, (to) => (chosen = to === last ? undefined : to)}
      />
      <span style:min-width="4.5rem">{t.step(step)}</span>
    </figcaption>
  {/if}
</figure>

<style>
  img {
    width: 100%;
    height: 13rem;
    margin-top: 0.25rem;
    border: 1px solid var(--line);
    border-radius: var(--radius-s);
    object-fit: contain;
    /* Plots often have black text on a transparent background. */
    background: white;
  }
</style>
