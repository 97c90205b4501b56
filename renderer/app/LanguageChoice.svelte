<script lang="ts">
  import Languages from '@lucide/svelte/icons/languages'
  import { t } from '../messages/app.ts'
  import { type Language, languages } from '../messages/language.ts'
  import type { Preferences } from '../state/preferences.svelte.ts'
  import { getConsole } from './context.ts'

  /** Pages rendered outside the console shell pass their own preferences. */
  const { preferences = getConsole().preferences }: { preferences?: Preferences } = $props()
  const all = Object.entries(languages) as [Language, string][]
</script>

<label title={t.language}>
  <Languages size={15} />
  <select
    aria-label={t.language}
    value={preferences.language}
    onchange={(event) => (preferences.language = event.currentTarget.value as Language)}
  >
    {#each all as [key, name] (key)}<option value={key} lang={key}>{name}</option>{/each}
  </select>
</label>

<style>
  label {
    display: inline-flex;
    align-items: center;
    gap: 0.4rem;
    color: var(--text-2);
  }
  select {
    /* Size to the selected language. Measuring the other options would make the browser look up their fonts. */
    field-sizing: content;
    border-color: transparent;
    background: none;
    padding-inline: 0.25rem;
  }
</style>
