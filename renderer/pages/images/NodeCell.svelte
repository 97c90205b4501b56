<script lang="ts">
  import { t } from '../../messages/images.ts'
  import Badge from '../../ui/Badge.svelte'
  import Meter from '../../ui/Meter.svelte'
  import { type OnNode, placeOf } from './images.ts'

  const { on, label }: { on: OnNode | undefined; label: string } = $props()
  const place = $derived(on && placeOf(on))
</script>

{#if !place || place.kind === 'none'}<span class="muted">
    –<span class="visually-hidden">{t.notPresent}</span>
  </span>
{:else if place.kind === 'coming'}
  <div class="bar"><Meter slim {label} value={place.share ?? null} text={place.text} /></div>
{:else if place.kind === 'failed'}<Badge tone="bad" title={place.why ?? ''}>{place.text}</Badge>
{:else if place.kind === 'engine'}<Badge tone="good">{place.text}</Badge>
{:else}<Badge tone={place.kind === 'asked' ? 'accent' : 'neutral'}>{place.text}</Badge>{/if}

<style>
  .bar {
    min-width: 8rem;
  }
  /* The row and column headers already label the bar visually. */
  .bar :global(.label) {
    display: none;
  }
</style>
