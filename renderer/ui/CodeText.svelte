<script lang="ts">
  /** Shows the parts in backticks as code. Unlike `RichText` it makes no links, so the text may come from a log. */
  const { text }: { text: string } = $props()
</script>

{#each text.split(/`([^`]+)`/) as part, at (at)}{#if at % 2}<code>{part}</code>{:else}{part}{/if}{/each}
