<script lang="ts">
  import type { Snippet } from 'svelte'
  import CircleAlert from '@lucide/svelte/icons/circle-alert'
  import { words } from '../messages/words.ts'
  import { errorsOfForm } from './field-errors.svelte.ts'
  import RichText from './RichText.svelte'
  import Foldable from './Foldable.svelte'

  interface Props {
    label: string
    hint?: string
    error?: string | undefined
    /** The JSON pointer of this field in the request. Server errors for that pointer are shown here. */
    at?: string
    optional?: boolean
    /** Whether it differs from its default, which keeps it visible in `MoreOptions`. */
    isSet?: boolean
    wide?: boolean
    /** The page that manages what the field offers. */
    link?: { title: string; href: string }
    /** The control; spread what it is given on the input. */
    children: Snippet<[{ id: string; 'aria-describedby': string | undefined; 'aria-invalid': boolean }]>
  }
  const {
    label,
    hint,
    error,
    at,
    optional = false,
    isSet = false,
    wide = false,
    link,
    children,
  }: Props = $props()
  const id = $props.id()
  const note = `${id}-note`
  const refused = errorsOfForm()
  const wrong = $derived(error ?? (at === undefined ? undefined : refused?.at(at)))

  $effect(() => (at === undefined ? undefined : refused?.show(at)))
</script>

<Foldable isSet={isSet || !!wrong} {wide}>
  <div class="field">
    <label for={id}>{label}</label>{#if optional}<span class="optional">{words.optional}</span>{/if}
    {#if link}<a href={link.href}>{link.title}</a>{/if}
    {@render children({
      id,
      'aria-describedby': wrong || hint ? note : undefined,
      'aria-invalid': wrong !== undefined,
    })}
    {#if wrong}
      <p id={note} class="error"><CircleAlert size={13} />{wrong}</p>
    {:else if hint}
      <p id={note} class="hint"><RichText text={hint} /></p>
    {/if}
  </div>
</Foldable>

<style>
  label {
    display: inline-block;
    margin-bottom: 0.3rem;
    font-weight: 550;
  }
  a {
    float: inline-end;
    font-size: var(--size-s);
  }
  .optional {
    margin-left: 0.4rem;
    font-size: var(--size-s);
    color: var(--text-3);
  }
  .hint,
  .error {
    margin-top: 0.3rem;
    font-size: var(--size-s);
    line-height: 1.45;
    color: var(--text-3);
  }
  .error {
    display: flex;
    gap: 0.3rem;
    color: var(--bad);
    overflow-wrap: anywhere;
  }
  .error :global(svg) {
    margin-top: 0.1rem;
  }
  .field :global(:is(input:not([type='radio'], [type='checkbox'], .visually-hidden), textarea, select)) {
    display: block;
    width: 100%;
  }
</style>
