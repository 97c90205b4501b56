<script lang="ts" generics="V">
  import type { ComponentProps } from 'svelte'
  import type { HTMLInputAttributes } from 'svelte/elements'
  import Field from './Field.svelte'

  type Attributes = Pick<
    HTMLInputAttributes,
    | 'type'
    | 'list'
    | 'class'
    | 'inputmode'
    | 'autocomplete'
    | 'autofocus'
    | 'required'
    | 'disabled'
    | 'maxlength'
  >
  /** A labeled input. With `rows` it is a text area, and with `options` (value and title) a drop-down list. */
  interface Props extends Omit<ComponentProps<typeof Field>, 'children'>, Attributes {
    value: V
    example?: string
    rows?: number
    onkeydown?: (event: KeyboardEvent) => void
    options?: readonly (readonly [string, string])[]
  }
  let {
    value = $bindable(),
    label,
    hint,
    error,
    at,
    optional,
    example,
    rows,
    options,
    ...rest
  }: Props = $props()
  // Most fields hold names, paths or commands, which the browser must not correct.
  const verbatim = { autocomplete: 'off', autocapitalize: 'none', spellcheck: false } as const
</script>

<Field {label} {hint} {error} {at} {optional}>
  {#snippet children(control)}
    {@const attributes = { ...control, ...verbatim, placeholder: example, ...rest }}
    {#if options}
      <select {...control} bind:value>
        {#each options as [key, title] (key)}<option value={key}>{title}</option>{/each}
      </select>
    {:else if rows}<textarea {...attributes} {rows} bind:value></textarea>
    {:else}<input {...attributes} bind:value />{/if}
  {/snippet}
</Field>
