<script lang="ts">
  import Search from '@lucide/svelte/icons/search'

  interface Props {
    label: string
    /** Describes what can be searched. */
    hint: string
    text: string
    change: (text: string) => void
    /** Handles key presses in the field. */
    pressed?: (event: KeyboardEvent) => void
  }
  const { label, hint, text, change, pressed }: Props = $props()
</script>

<div class="search">
  <Search size={14} />
  <input
    type="search"
    aria-label={label}
    placeholder={hint}
    value={text}
    oninput={(event) => change(event.currentTarget.value)}
    onkeydown={pressed}
  />
</div>

<style>
  .search {
    position: relative;
    display: flex;
    flex: 1;
    align-items: center;
    color: var(--text-3);
  }
  .search :global(svg) {
    position: absolute;
    left: 0.6rem;
  }
  input {
    width: 100%;
    padding-inline-start: 1.9rem;
    color: var(--text);
  }
</style>
