<script lang="ts">
  import { t } from '../../messages/users.ts'
  import Button from '../../ui/Button.svelte'
  import CopyButton from '../../ui/CopyButton.svelte'
  import Dialog from '../../ui/Dialog.svelte'
  import type { Snippet } from 'svelte'

  interface Props {
    title: string
    /** Shown this once. */
    secret: string
    /** The name of the secret on the Copy button. */
    what: string
    note: string
    close: () => void
    children?: Snippet
  }
  const { title, secret, what, note, close, children }: Props = $props()
</script>

<Dialog open stays {title} {close}>
  <p>{note} {t.shownOnce}</p>
  <p class="secret mono">{secret} <CopyButton text={secret} {what} /></p>
  {@render children?.()}
  {#snippet actions()}
    <Button kind="primary" onclick={close}>{t.done}</Button>
  {/snippet}
</Dialog>

<style>
  .secret {
    margin-top: 0.75rem;
    padding: 0.5rem 0.625rem;
    border-radius: var(--radius-s);
    background: var(--sunken);
    color: var(--text);
  }
</style>
