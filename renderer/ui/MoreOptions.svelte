<script lang="ts" module>
  import { getContext, setContext } from 'svelte'

  const key = Symbol('moreOptions')
  /** Returns a function that says whether the enclosing options are folded. */
  export const foldedState = (): (() => boolean) =>
    getContext<(() => boolean) | undefined>(key) ?? (() => false)
</script>

<script lang="ts">
  import type { Snippet } from 'svelte'
  import ChevronRight from '@lucide/svelte/icons/chevron-right'
  import { t } from '../messages/ui.ts'

  /** The fields that most users leave alone. While it is folded, only those with a value or an error are shown. */
  const { children }: { children: Snippet } = $props()
  let isOpen = $state(false)
  setContext(key, () => !isOpen)
</script>

<button type="button" aria-expanded={isOpen} onclick={() => (isOpen = !isOpen)}>
  <ChevronRight size={14} />{isOpen ? t.fewerOptions : t.moreOptions}
</button>
<div class="form-grid">{@render children()}</div>

<style>
  button {
    display: flex;
    align-items: center;
    gap: 0.35rem;
    width: fit-content;
    min-height: 1.5rem;
    font-weight: 550;
    color: var(--text-2);
  }
  [aria-expanded='true'] :global(svg) {
    rotate: 90deg;
  }
  div:not(:has(> :global(:not([hidden])))) {
    display: none;
  }
</style>
