<script lang="ts">
  import { t } from '../../messages/editor.ts'
  import Card from '../../ui/Card.svelte'
  import CopyButton from '../../ui/CopyButton.svelte'
  import RichText from '../../ui/RichText.svelte'
  import type { NewExperiment } from './new-experiment.svelte.ts'
  import SpecText from './SpecText.svelte'

  const { form }: { form: NewExperiment } = $props()

  const loading = import('../../ui/yaml/YamlEditor.svelte')
  const faults = $derived(form.marks)
</script>

<Card title={t.spec}>
  {#snippet aside()}
    {#if faults.length}<span class="faults">{t.errors(faults.length)}</span>{/if}
    <CopyButton text={form.text} what={t.spec} />
  {/snippet}
  {#await loading}
    <SpecText value={form.written.input} />
  {:then { default: YamlEditor }}
    <YamlEditor
      text={form.text}
      label={t.specText}
      {faults}
      help={form.help}
      change={(text) => form.type(text)}
    />
  {:catch}<SpecText value={form.written.input} />{/await}
  <p><RichText text={t.syncHint} /></p>
</Card>

<style>
  p {
    margin-top: 0.75rem;
    font-size: var(--size-s);
    color: var(--text-3);
  }
  .faults {
    margin-inline-end: auto;
    font-size: var(--size-s);
    color: var(--bad);
  }
</style>
