<script lang="ts">
  import X from '@lucide/svelte/icons/x'

  interface Props {
    label: string
    name: string
    /** Undefined if the total is not known. */
    done: number | undefined
    of: number
    /** A short progress text. */
    note: string
    stopLabel: string
    stop: () => void
  }
  /** Shows a cancellable operation in the status bar. */
  const { label, name, done, of, note, stopLabel, stop }: Props = $props()
</script>

<span class="work">
  {#if done === undefined}<progress aria-label={label}></progress>
  {:else}<progress value={done} max={of || 1} aria-label={label}></progress>{/if}
  <span class="name">{name}</span>
  {note}
  <button type="button" aria-label={stopLabel} title={stopLabel} onclick={stop}><X size={12} /></button>
</span>

<style>
  .work {
    display: inline-flex;
    align-items: center;
    gap: 0.4rem;
    color: var(--text-2);
  }
  progress {
    width: 5rem;
    height: 0.3rem;
    accent-color: var(--accent);
  }
  .name {
    max-width: 12rem;
    overflow: hidden;
    text-overflow: ellipsis;
  }
  button {
    display: inline-flex;
    padding: 0.2rem;
    color: var(--text-3);
  }
</style>
