<script lang="ts">
  import { onMount } from 'svelte'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/new-experiment.ts'
  import { Reading } from '../../ui/read.svelte.ts'
  import TextField from '../../ui/TextField.svelte'

  let { value = $bindable(), error }: { value: string; error: string | undefined } = $props()
  const { api } = getConsole()
  const reading = new Reading(async () => (await api.call('mounts.list', {})).items)
  const allowed = $derived(reading.value ?? [])
  onMount(() => void reading.refresh())
</script>

<!-- Most clusters allow no host paths, and the field would only be in the way. -->
{#if allowed.length || value || error}
  <div>
    <TextField
      label={t.mounts}
      optional
      {error}
      hint={t.mountsHint}
      class="mono"
      rows={Math.max(2, value.split('\n').length)}
      bind:value
      example={`${allowed[0]?.path ?? '/data'}:data`}
    />
    <ul aria-label={t.allowedMounts}>
      {#each allowed as { path, read_only, nodes } (path)}
        <li><code>{path}</code> {t.allowedMount(read_only, nodes.join(', '))}</li>
      {/each}
    </ul>
  </div>
{/if}

<style>
  ul {
    margin: 0.3rem 0 0;
    font-size: var(--size-s);
    color: var(--text-2);
    overflow-wrap: anywhere;
  }
</style>
