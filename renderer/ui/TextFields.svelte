<script lang="ts" generics="F extends object">
  import type { ComponentProps } from 'svelte'
  import TextField from './TextField.svelte'

  type Options = Omit<ComponentProps<typeof TextField>, 'value'>
  /** Edits the string properties of `form` that `fields` names. `at` defaults to `/KEY`. */
  let { form = $bindable(), fields }: { form: F; fields: { [K in keyof F]?: Options | false } } = $props()
  const shown = $derived(Object.entries(fields).filter(([, field]) => field) as [keyof F, Options][])
</script>

{#each shown as [key, field] (key)}
  <TextField at="/{String(key)}" class={{ mono: field.rows }} {...field} bind:value={form[key]} />
{/each}
