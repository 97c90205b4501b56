<script lang="ts">
  import type { Snippet } from 'svelte'
  import { foldedState } from './MoreOptions.svelte'

  /** A part of a form that `MoreOptions` hides unless `isSet`. A `wide` one takes a whole row. */
  const { isSet, wide = false, children }: { isSet: boolean; wide?: boolean; children: Snippet } = $props()
  const isFolded = foldedState()
  // A field must not vanish while the user replaces its text.
  let hasFocus = $state(false)
</script>

<div
  class={['form-part', { wide }]}
  hidden={isFolded() && !isSet && !hasFocus}
  onfocusin={() => (hasFocus = true)}
  onfocusout={() => (hasFocus = false)}
>
  {@render children()}
</div>
