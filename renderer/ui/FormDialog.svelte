<script lang="ts">
  import { type Snippet, tick } from 'svelte'
  import { problemFrom, problemText } from '../api/client.ts'
  import { words } from '../messages/words.ts'
  import Button from './Button.svelte'
  import Dialog from './Dialog.svelte'
  import { provideErrors } from './field-errors.svelte.ts'
  import CodeText from './CodeText.svelte'

  interface Props {
    title: string
    children: Snippet
    /** Resolves to an error message, or to undefined on success. Thrown errors are also shown. */
    save: () => Promise<string | undefined>
    close: () => void
    /** The text of the submit button. The default is Save. */
    verb?: string
    /** The text of the cancel button. The default is Cancel. */
    leave?: string
    /** Disables the submit button while the form is incomplete. */
    lacking?: boolean
    /** Buttons beside those that every form has. */
    more?: Snippet
    /** For long texts: the dialog is wide, and Escape does not discard them. */
    isEditor?: boolean
    /** Changes the text of an error. */
    reword?: (text: string) => string
  }
  const {
    title,
    children,
    save,
    close,
    verb = words.save,
    leave = words.cancel,
    lacking = false,
    more,
    isEditor = false,
    reword = String,
  }: Props = $props()
  const id = $props.id()
  const refused = provideErrors()
  let form: HTMLFormElement
  let busy = $state(false)
  let problem = $state<string>()

  async function send(event: SubmitEvent) {
    event.preventDefault()
    if (busy || lacking) return
    busy = true
    problem = undefined
    refused.set([])
    try {
      problem = await save()
      if (problem === undefined) close()
    } catch (error) {
      problem = await tell(error)
    }
    busy = false
  }

  /** Shows each field error at its field, and returns the text of the remaining errors, with the hint. */
  async function tell(error: unknown): Promise<string> {
    const { errors = [] } = problemFrom(error)
    const rest = refused.set(errors)
    await tick()
    form.querySelector<HTMLElement>('[aria-invalid="true"]')?.focus()
    return problemText(error, rest)
  }
</script>

<Dialog open {title} {close} stays={isEditor} wide={isEditor}>
  <form bind:this={form} {id} novalidate onsubmit={(event) => void send(event)}>
    {@render children()}
    {#if problem}<p role="alert"><CodeText text={reword(problem) || problem} /></p>{/if}
  </form>
  {#snippet actions()}
    {@render more?.()}
    <Button onclick={close}>{leave}</Button>
    <Button kind="primary" type="submit" form={id} {busy} disabled={lacking}>{verb}</Button>
  {/snippet}
</Dialog>

<style>
  form {
    display: grid;
    gap: 0.7rem;
  }
  p {
    color: var(--bad);
    font-size: var(--size-s);
    overflow-wrap: anywhere;
  }
</style>
