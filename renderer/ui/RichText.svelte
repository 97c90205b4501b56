<script lang="ts">
  import type { Snippet } from 'svelte'
  import Inner from './RichText.svelte'
  import { pieces } from './rich-text.ts'

  interface Props {
    /** Supports `**strong**`, `` `code` `` and `{name}` placeholders. */
    text: string
    /** The snippet or value for each `{name}`. Unknown placeholders are shown unchanged. */
    [part: string]: Snippet | string | number | null | undefined
  }
  const { text, ...parts }: Props = $props()
</script>

{#each pieces(text) as piece, at (at)}
  {#if piece.kind === 'strong'}<strong><Inner text={piece.text} {...parts} /></strong>
  {:else if piece.kind === 'code'}<code>{piece.text}</code>
  {:else if piece.kind === 'docs'}<a href={piece.text}>{piece.text}</a>
  {:else if piece.kind === 'part'}
    {const part = $derived(piece.text in parts ? parts[piece.text] : `{${piece.text}}`)}
    {#if typeof part === 'function'}{@render part()}{:else}{part}{/if}
  {:else}{piece.text}{/if}
{/each}
