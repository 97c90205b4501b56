<script lang="ts">
  import type { Snippet } from 'svelte'
  import Inner from './RichText.svelte'
  import { pieces } from './rich-text.ts'

  interface Props {
    /** With `**strong**`, `` `code` `` and `{name}` for what stands there. */
    text: string
    /** The snippet or the value for each `{name}`; without one it stands as it is written. */
    [part: string]: Snippet | string | number | null | undefined
  }
  const { text, ...parts }: Props = $props()
</script>

{#each pieces(text) as piece, at (at)}
  {#if piece.kind === 'strong'}<strong><Inner text={piece.text} {...parts} /></strong>
  {:else if piece.kind === 'code'}<code>{piece.text}</code>
  {:else if piece.kind === 'docs'}<a href={piece.text}>{piece.text}</a>
  {:else if piece.kind === 'part'}
    {@const part = piece.text in parts ? parts[piece.text] : `{${piece.text}}`}
    {#if typeof part === 'function'}{@render part()}{:else}{part}{/if}
  {:else}{piece.text}{/if}
{/each}
