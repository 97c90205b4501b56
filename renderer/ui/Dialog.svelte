<script lang="ts">
  import { onDestroy, type Snippet } from 'svelte'

  interface Props {
    open: boolean
    title: string
    children: Snippet
    actions: Snippet
    close: () => void
    /** If true, only the dialog's buttons close it. */
    stays?: boolean
    wide?: boolean
  }
  const { open, title, children, actions, close, stays = false, wide = false }: Props = $props()
  const id = $props.id()
  let dialog: HTMLDialogElement
  let opener: Element | null = null

  // The platform's own modal: focus stays inside, Escape closes, the page behind is inert.
  $effect(() => {
    if (open && !dialog.open) {
      opener = document.activeElement
      dialog.showModal()
    }
    if (!open && dialog.open) dialog.close()
  })

  // The browser restores the focus when a dialog is closed, but not when it is removed from the DOM.
  onDestroy(() =>
    queueMicrotask(() => {
      const lost = document.activeElement === null || document.activeElement === document.body
      if (lost && opener instanceof HTMLElement && opener.isConnected) opener.focus()
    }),
  )

  // Handle Escape through `open`. The browser restores the focus immediately but fires `close` later,
  // so a key pressed in between could not reopen the dialog.
  function cancelled(event: Event) {
    event.preventDefault()
    if (!stays) close()
  }

  // The browser closes the dialog anyway if Escape is pressed twice. A `close` event that arrives after
  // the dialog was reopened is stale.
  function closed({ currentTarget: at }: Event & { currentTarget: HTMLDialogElement }) {
    // The event also fires after the dialog is removed from the DOM.
    if (at.open || !at.isConnected) return
    if (stays && open) at.showModal()
    else close()
  }
</script>

<dialog bind:this={dialog} class={{ wide }} aria-labelledby={id} oncancel={cancelled} onclose={closed}>
  {#if open}
    <h2 {id}>{title}</h2>
    <div class="text">{@render children()}</div>
    <div class="actions">{@render actions()}</div>
  {/if}
</dialog>

<style>
  dialog.wide {
    width: min(60rem, calc(100vw - 2rem));
  }
  dialog:has(:global(.form-grid)) {
    width: min(36rem, calc(100vw - 2rem));
  }
  dialog {
    width: min(27rem, calc(100vw - 2rem));
    padding: 1.25rem;
    border: 1px solid var(--line);
    border-radius: 12px;
    background: var(--surface);
    color: var(--text);
    box-shadow: var(--shadow-float);
    /* Reset the styles that a dialog inside a table cell would inherit. */
    font-size: var(--size-m);
    text-align: start;
    white-space: normal;
  }
  dialog::backdrop {
    background: light-dark(oklch(0.25 0.03 248 / 0.3), oklch(0.1 0.01 248 / 0.6));
  }
  .text {
    margin: 0.5rem 0 1.25rem;
    color: var(--text-2);
    overflow-wrap: anywhere;
  }
  .actions {
    display: flex;
    justify-content: flex-end;
    gap: 0.5rem;
  }
</style>
