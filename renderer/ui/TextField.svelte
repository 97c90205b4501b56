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
    /** Values that the user can pick, besides typing another. */
    suggestions?: readonly string[]
    onpaste?: (event: ClipboardEvent) => void
    oninput?: () => void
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
    suggestions,
    isSet,
    wide,
    link,
    ...rest
  }: Props = $props()
  const list = $props.id()
  // Most fields hold names, paths or commands, which the browser must not correct.
  const verbatim = { autocomplete: 'off', autocapitalize: 'none', spellcheck: false } as const
</script>

<Field
  {label}
  {hint}
  {error}
  {at}
  {optional}
  {wide}
  {link}
  isSet={isSet ?? value !== (options?.[0]?.[0] ?? '')}
>
  {#snippet children(control)}
    {const attributes = $derived({ ...control, ...verbatim, placeholder: example, ...rest })}
    {#if options}
      <select {...control} bind:value>
        {#each options as [key, title] (key)}<option value={key}>{title}</option>{/each}
      </select>
    {:else if rows}<textarea {...attributes} {rows} bind:value></textarea>
    {:else if suggestions}
      <input {...attributes} {list} bind:value />
      <datalist id={list}>
        {#each new Set(suggestions) as one (one)}<option value={one}></option>{/each}
      </datalist>
    {:else}<input {...attributes} bind:value />{/if}
  {/snippet}
</Field>
