<script lang="ts">
  import { t } from '../messages/ui.ts'
  import CopyButton from './CopyButton.svelte'

  /** A command or a few lines of code, with a button that copies them. */
  const { code }: { code: string } = $props()
</script>

<div>
  <pre>{code}</pre>
  <CopyButton text={code} what={t.code} />
</div>

<style>
  div {
    display: flex;
    align-items: start;
    gap: 0.75rem;
    margin-block: 0.375rem;
    padding: 0.375rem 0.375rem 0.375rem 0.75rem;
    border-radius: var(--radius-s);
    background: var(--sunken);
    color: var(--text);
    text-align: start;
  }
  pre {
    flex: 1;
    align-self: center;
    font-size: 0.78125rem;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
