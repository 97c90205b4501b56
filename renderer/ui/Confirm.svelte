<script lang="ts">
  import type { Snippet } from 'svelte'
  import { words } from '../messages/words.ts'
  import Button from './Button.svelte'
  import Dialog from './Dialog.svelte'

  interface Props {
    open: boolean
    title: string
    /** The verb on the button. */
    verb: string
    kind?: 'danger' | 'primary'
    children: Snippet
    /** Omit this if the action is not possible. The text should then say why. */
    confirm?: (() => Promise<void>) | undefined
    close: () => void
  }
  const { open, title, verb, kind = 'danger', children, confirm, close }: Props = $props()
  let busy = $state(false)

  async function run() {
    busy = true
    await confirm?.()
    busy = false
    close()
  }
</script>

<Dialog {open} {title} {close} {children}>
  {#snippet actions()}
    <Button onclick={close}>{words.cancel}</Button>
    {#if confirm}<Button {kind} {busy} onclick={run}>{verb}</Button>{/if}
  {/snippet}
</Dialog>
