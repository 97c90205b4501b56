<script lang="ts">
  import { t } from '../../messages/experiments.ts'
  import CopyButton from '../../ui/CopyButton.svelte'
  import { formatYaml } from '../../../contract/grammar/yaml-spelling.ts'

  interface Props {
    value: unknown
    format?: 'yaml' | 'json'
  }
  const { value, format = 'yaml' }: Props = $props()
  const text = $derived(
    format === 'json' ? JSON.stringify(value, null, 2) : formatYaml(value, { lineWidth: 0 }).trimEnd(),
  )
</script>

<div class="spec">
  <pre>{#each text.split('\n') as line, at (at)}<span class="line">{line}</span>{/each}</pre>
  <span class="copy"><CopyButton {text} what={t.specCopied} /></span>
</div>

<style>
  .spec {
    position: relative;
    border-radius: var(--radius-s);
    background: var(--sunken);
  }
  pre {
    padding: 0.75rem 0.875rem;
    font-size: 0.78125rem;
    line-height: 1.6;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  /* Long lines wrap with a hanging indent. */
  .line {
    display: block;
    min-height: 1.6em;
    padding-inline-start: 4ch;
    text-indent: -4ch;
  }
  .copy {
    position: absolute;
    top: 0.4rem;
    right: 0.4rem;
  }
</style>
